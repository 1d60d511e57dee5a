require "bundler/setup"
require "rails"
require "action_controller/railtie"
require "active_job/railtie"
require "active_record/railtie"
require "sidekiq"

module Notes
  class Application < Rails::Application
    config.load_defaults 6.1
    config.api_only = true
    config.cache_classes = true
    config.eager_load = true
    config.active_job.queue_adapter = :sidekiq
    config.active_record.dump_schema_after_migration = false
    config.log_level = :info

    # A generated config/environments/production.rb tests the same variable. The standard formatter
    # names each line's level, which `brood logs --level` needs.
    if ENV["RAILS_LOG_TO_STDOUT"]
      $stdout.sync = true
      config.logger = ActiveSupport::Logger.new($stdout)
      config.logger.formatter = Logger::Formatter.new
    end
  end
end
