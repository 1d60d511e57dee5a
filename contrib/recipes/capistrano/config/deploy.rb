set :application, "shop"
set :repo_url, "git@example.com:shop.git"
set :branch, "main"
set :deploy_to, "/srv/shop"

# A rollback runs neither of these tasks.
namespace :shop do
  desc "Write each host's settings"
  task :configure do
    on release_roles(:app) do |host|
      text = "[http]\nlisten = #{host.hostname}:9180\n"
      text = "include = scheduled.conf\n#{text}" if host.hostname == primary(:app).hostname
      upload! StringIO.new(text), release_path.join("host.conf")
    end
  end

  desc "Migrate the database"
  task :migrate do
    on primary(:app) do
      within(release_path) { execute :sh, "migrate.sh" }
    end
  end
end

after "deploy:updated", "shop:configure"
after "deploy:updated", "shop:migrate"
