# Puts a release into service before Capistrano moves the link, in both deploy and deploy:rollback.
#
# Capistrano prunes old releases without asking brood, so give a database, or any other app that a deploy
# leaves running, a `directory` outside releases/.

require "json"

namespace :brood do
  desc "Deploy the release to one host at a time; if one fails, return the others to the current release"
  task :deploy do
    deployed = []
    release_roles(:app).each do |host|
      on host do
        within release_path do
          # `git archive` makes files group-writable, which brood refuses for its configuration.
          execute :chmod, "go-w", "*.conf"
          execute :brood, "deploy"
        end
      end
      deployed << host
    end
  rescue SSHKit::Runner::ExecuteError
    # The host that failed has kept its old release, and no link has moved yet.
    on deployed, in: :sequence, wait: 0 do
      next unless test :test, "-d", current_path

      within(capture(:readlink, "-f", current_path)) { execute :brood, "deploy" }
    end
    raise
  end

  desc "Delete a failed release, so that deploy:rollback cannot choose it later"
  task :discard do
    # Until a release has been created, release_path is the link.
    next if release_path == current_path

    on release_roles(:all) do |host|
      next unless test :test, "-d", release_path
      next if test :test, release_path, "-ef", current_path

      if host.has_role?(:app) && brood_may_use?(release_path)
        warn "Keeping #{release_path} on #{host}, because brood may be running it"
      else
        execute :rm, "-rf", release_path
      end
    end
  end
end

# A failed release can still be running after a first deploy, or if the connection broke during a deploy.
# Without an answer from the master, only exit code 3 proves that nothing is running.
def brood_may_use?(release)
  project = test(:test, "-d", current_path) ? current_path : release
  *status, code = within(project) { capture(:brood, "status --json; echo $?") }.lines
  return false if code == "3"

  JSON.parse(status.join).fetch("apps").any? do |app|
    app["rollout"] != "none" ||
      app.values_at("release", "other_release").join(" ").include?("/#{release.basename}")
  end
rescue JSON::ParserError, KeyError
  true
end

before "deploy:symlink:release", "brood:deploy"
after "deploy:failed", "brood:discard"
