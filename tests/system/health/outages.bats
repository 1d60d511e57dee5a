# Django on a UNIX socket, behind health checks, while a real PostgreSQL server stops and starts.

load ../../lib/common
load ../../lib/state
load ../../lib/stack

setup() {
	local servers=(/usr/lib/postgresql/*/bin/postgres)

	common_setup
	need curl jq gunicorn django-admin "${servers[-1]}"
	/usr/bin/python3 -c 'import psycopg2' 2> /dev/null || need python3-psycopg2
	PG_BIN=${servers[-1]%/*}
	echo right > password
	chmod a+rX . password
	mkdir -m 777 db
	as_user "$PG_BIN/initdb" -A password -U shop --pwfile password -D db/data --no-sync > initdb.log
	start_database
	cat > shop.py << END
import contextlib
from django import conf, db, http, urls
from django.core import wsgi
conf.settings.configure(SECRET_KEY="x", ROOT_URLCONF="shop", ALLOWED_HOSTS=["*"], USE_I18N=False, DATABASES={"default": {
    "ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": $PORT, "NAME": "postgres", "USER": "shop",
    "PASSWORD": open("password").read().strip()}})
def connects():
    with contextlib.suppress(db.Error), contextlib.closing(db.connection), db.connection.cursor() as cursor:
        cursor.execute("SELECT 1")
        return True
def live(request):
    print("live", file=open("checks", "a"))
    return http.HttpResponse()
has_loaded = connects()  # like an app that reads its settings from the database once
urlpatterns = [urls.path("live", live),
               urls.path("ready", lambda request: http.HttpResponse(status=200 if has_loaded and connects() else 503))]
app = wsgi.get_wsgi_application()
END
}

teardown() {
	[ ! -e "$T/db/data/postmaster.pid" ] || stop_database
	common_teardown
}

start_database() {
	as_user "$PG_BIN/pg_ctl" start -s -t 120 -D "$T/db/data" -l "$T/db/log" \
		-o "-F -h 127.0.0.1 -p $PORT -k ''"
}

stop_database() {
	local pid

	read -r pid < "$T/db/data/postmaster.pid"
	as_user "$PG_BIN/pg_ctl" stop -s -t 120 -D "$T/db/data"
	retry_until 60 ended "$pid"
}

# configure KEY...
configure() {
	write_conf < <(printf '%s\n' '[app:web]' 'command = gunicorn shop:app' "listen = unix:$T/web.sock" \
		"directory = $T" 'workers = 1' 'probe_interval = 300ms' 'probe_timeout = 1m' "$@")
}

serves() {
	curl -sf --max-time 60 --unix-socket web.sock "http://shop$1"
}

shows_failing_check() {
	[[ $(brood ls) == *"health check is failing with status 503"* ]]
}

@test "with two checks, a wrong password is refused, and an outage replaces nobody" {
	configure 'ready = http:/ready' 'probe = http:/live'
	start_master
	old=$(slot_pid 0)
	echo wrong > password
	configure 'ready = http:/ready' 'probe = http:/live' 'ready_timeout = 10s'
	run -1 ctl reload web
	[[ $output == *503* ]]
	retry_until 60 serves /ready
	stop_database
	: > checks
	retry_until 60 awk 'END { exit NR < 6 }' checks
	serves /live
	start_database
	retry_until 60 serves /ready
	[ "$(slot_pid 0)" = "$old" ]
	stop_master
}

@test "with a probe that needs the database, the failure is shown, and the site comes back" {
	configure 'probe = http:/ready' 'ready_timeout = 10s'
	start_master
	retry_until 60 is_monitored
	old=$(slot_pid 0)
	stop_database
	retry_until 60 shows_failing_check
	retry_until 120 ended "$old"
	start_database
	retry_until 180 serves /ready
	retry_until 60 is_monitored
	run ! shows_failing_check
	stop_master
}
