# The hosts of contrib/container/haproxy.cfg. The primary one runs the migration and the scheduled jobs.
# Use private IP addresses, because the status page listens there too.
server "192.0.2.11", user: "deploy", roles: %w[app], primary: true
server "192.0.2.12", user: "deploy", roles: %w[app]
