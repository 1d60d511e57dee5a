"""Checks that `brood import` drops no setting of PM2 or supervisord silently: every_key.py pm2|supervisord

Each key is tried with a value that is not its default, and with one that makes no sense. It has to change
a setting, or be named in a note or a comment. The keys are those of PM2 7.0 (lib/API/schema.json) and
Supervisor 4.2 (options.py), and one that neither knows.
"""
import json
import subprocess
import sys

PM2 = {
    "name": "other", "name_prefix": "x", "filter_env": ["SECRET_"], "namespace": "shop", "install_url": "x",
    "cwd": "/srv", "args": "-v", "exec_interpreter": "python3", "interpreter": "python3", "node_args": "--trace-gc",
    "interpreterArgs": "--trace-gc", "interpreter_args": "--trace-gc", "disable_logs": True, "log_type": "json",
    "log_date_format": "YYYY", "time": True, "env": {"A": 1}, "env_staging": {"A": 1}, "max_memory_restart": "200M",
    "pid_file": "/run/x", "pid": "/run/x", "restart_delay": 3000, "exp_backoff_restart_delay": 250,
    "source_map_support": True, "disable_source_map_support": True, "wait_ready": True, "instances": 3,
    "kill_timeout": 7000, "shutdown_with_message": True, "listen_timeout": 9000, "cron_restart": "0 3 * * *",
    "cron": "0 3 * * *", "merge_logs": True, "combine_logs": True, "vizion": True, "autostart": False,
    "autorestart": False, "stop_exit_codes": [3], "watch_delay": 500, "watch": True, "ignore_watch": ["tmp"],
    "watch_options": {"usePolling": True}, "min_uptime": 5000, "max_restarts": 4, "execute_command": True,
    "exec_mode": "cluster", "force": True, "append_env_to_name": True, "post_update": ["make"], "trace": True,
    "disable_trace": True, "v8": True, "event_loop_inspector": True, "deep_monitoring": True, "increment_var": "N",
    "instance_var": "ID", "pmx": True, "automation": True, "treekill": False, "port": 3000, "username": "ann",
    "uid": "nobody", "user": "nobody", "gid": "nogroup", "windowsHide": True, "kill_retry_time": 200, "write": True,
    "io": {"a": 1}, "no_such_key": 1,
    **dict.fromkeys("out_file out output out_log error_file error err err_file err_log log_file log".split(),
                    "/tmp/x.log"),
}
# Keys that only have an effect together with these.
PM2_CONTEXT = {"execute_command": {"exec_mode": "cluster", "instances": 2}}

OUTPUT = {"logfile": "/tmp/x.log", "logfile_maxbytes": "1MB", "logfile_backups": "3", "capture_maxbytes": "1MB",
          "events_enabled": "true", "syslog": "true"}
PROGRAM = {
    "process_name": "other", "numprocs": "2", "numprocs_start": "5", "priority": "10", "autostart": "false",
    "autorestart": "true", "startsecs": "5", "startretries": "7", "exitcodes": "0,2", "stopsignal": "INT",
    "stopwaitsecs": "30", "stopasgroup": "true", "killasgroup": "true", "user": "nobody", "redirect_stderr": "true",
    "environment": "A=1", "directory": "/srv", "umask": "027", "serverurl": "unix:///x", "no_such_key": "1",
    **{stream + key: value for stream in ("stdout_", "stderr_") for key, value in OUTPUT.items()},
}
# Section: what it needs in any case, and the keys to try.
SUPERVISORD = {
    "program:b": ({"command": "/bin/true"}, PROGRAM),
    "fcgi-program:b": ({"command": "/bin/true", "socket": "unix:///tmp/b.sock"}, {
        "socket": "tcp://localhost:9000", "socket_backlog": "7", "socket_owner": "nobody", "socket_mode": "0660"}),
    "supervisord": ({}, {
        "logfile": "/tmp/x.log", "logfile_maxbytes": "1MB", "logfile_backups": "3", "loglevel": "debug",
        "pidfile": "/run/x", "umask": "027", "nodaemon": "true", "silent": "true", "minfds": "4096",
        "minprocs": "500", "nocleanup": "true", "childlogdir": "/tmp", "user": "nobody", "directory": "/srv",
        "strip_ansi": "true", "environment": "A=1", "identifier": "shop", "no_such_key": "1"}),
    "unix_http_server": ({}, {"file": "/run/x.sock", "chmod": "0770", "chown": "root:adm", "username": "ann",
                              "password": "x", "no_such_key": "1"}),
}
# Sections that are left out as a whole.
SECTIONS = {"inet_http_server": {"port": "9001"}, "group:g": {"programs": "a", "priority": "5"},
            "eventlistener:e": {"command": "/bin/true"}, "rpcinterface:r": {"x": "1"}, "no_such_section": {"x": "1"}}


def convert(kind, name, text, *options):
    """Returns the settings, and the text of all comments and notes."""
    with open(name, "w") as file:
        file.write(text)
    done = subprocess.run(["brood", "import", "--json", *options, kind, name], capture_output=True, check=True)
    result = json.loads(done.stdout)
    lines = result["config"].splitlines()
    return ([line for line in lines if line and line[0] != "#"],
            [line for line in lines if line.startswith("#")] + [json.dumps(note) for note in result["notes"]])


def is_lost(key, before, after, names=()):
    said = [line for line in after[1] if line not in before[1]]
    return after[0] == before[0] and not any(name in line for line in said for name in (key, *names))


def check_pm2():
    def with_keys(keys):
        return convert("pm2", "apps.json", json.dumps({"apps": [{"script": "a.js", **keys}]}), "--env", "staging")

    for key, value in PM2.items():
        context = PM2_CONTEXT.get(key, {})
        before = with_keys(context)
        for tried in (value, {"no": "sense"}):
            if is_lost(key, before, with_keys({**context, key: tried}), ["out_file", "error_file", "log_file", "uid"]):
                yield "%s: %s" % (key, json.dumps(tried))


def check_supervisord():
    def with_section(section, keys):
        text = "[%s]\n" % section + "".join("%s=%s\n" % pair for pair in keys.items()) if section else ""
        return convert("supervisord", "s.conf", "[program:a]\ncommand=/bin/true\n" + text)

    for section, (needed, keys) in SUPERVISORD.items():
        before = with_section(section, needed)
        for key, value in keys.items():
            for tried in (value, "no sense"):
                if is_lost(key, before, with_section(section, {**needed, key: tried})):
                    yield "[%s] %s=%s" % (section, key, tried)
    for section, keys in SECTIONS.items():
        if is_lost(section, with_section(None, {}), with_section(section, keys)):
            yield "[%s]" % section


lost = list({"pm2": check_pm2, "supervisord": check_supervisord}[sys.argv[1]]())
assert not lost, "dropped silently:\n" + "\n".join(lost)
