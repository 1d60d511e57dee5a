# Do not set `pid`: the PID file would keep a new release from starting beside the old one.
worker_processes Integer(ENV.fetch("WEB_CONCURRENCY"))

# With preloading, a worker that Unicorn replaces cannot load files that brood has refused.
preload_app true
