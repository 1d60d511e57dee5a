# jobs.rb: a Sidekiq job that knows nothing about brood.
require "sidekiq"

class CountLines
  include Sidekiq::Worker

  def perform(path)
    logger.info "reading #{path}"
    logger.info "#{path} has #{File.foreach(path).count} lines"
  end
end
