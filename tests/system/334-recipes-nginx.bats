# contrib/recipes/uwsgi-nginx and php-fpm: busy servers on a UNIX socket behind nginx, which retries nothing.

load ../lib/common
load ../lib/recipe_server

setup() {
	common_setup
	plain_build_only
	need nginx
	export PYTHONDONTWRITEBYTECODE=1 WORKERS=2
}

# enter_site RECIPE: changes to a copy that has the test's socket and port. A drain that waits for an
# idle moment would not end.
enter_site() {
	recipe_enter "$1"
	sed -i -e "s|127.0.0.1:8080|127.0.0.1:$PORT|; s|/tmp/brood-[a-z-]*\.sock|$T/web.sock|" ./*.conf
	sed -i '/^stop_timeout/d; /^\[app:web]/a stop_timeout = 1h' "$CONF"
}

start_site() {
	start_master
	mkdir "$T/nginx"
	spawn nginx -p "$T/nginx" -c "$DIR/nginx.conf" -g 'daemon off;'
	retry_until 60 answers
}

# Eight clients that never pause keep the server's two workers busy.
reloads_while_busy() {
	local load before

	spawn sh -c 'exec "$@" > "$0"' "$T/load" \
		"$top_builddir/tests/bench/load" -p "$PORT" -u '/io?ms=200' -d 0 -k 8 -q 0 -t "$SLOW"
	load=$SPAWNED
	retry_until 20 load_runs "$load"
	for _ in 1 2; do
		before=$(worker 0)
		timeout 120 brood -i "$NAME" reload web
		retry_until 60 app_is .leaving 0
		[ "$(worker 0)" != "$before" ]
	done
	kill -TERM "$load"
	wait "$load" || true
	cat "$T/load"
	json_holds '.hard == 0 and .stale == 0 and .kept.answered > 0' "$T/load"
	app_is .crashes 0
	server_stops
}

# enter_php_site: the pool runs as the test's user, who may be root.
enter_php_site() {
	local fpm=(/usr/sbin/php-fpm*)

	need "${fpm[0]}"
	export PHP_FPM=${fpm[0]}
	enter_site php-fpm
	sed -i '/^user = /d; /^group = /d' php-fpm.conf
	sed -i '/^command = /s/$/ --allow-to-run-as-root/' "$CONF"
}

@test "uwsgi-nginx: no request fails when busy workers are reloaded" {
	need uwsgi uwsgi_python3
	enter_site uwsgi-nginx
	start_site
	reloads_while_busy
}

@test "php-fpm: no request fails when busy workers are reloaded" {
	enter_php_site
	start_site
	reloads_while_busy
}

@test "php-fpm: the same holds with listen and take = bind" {
	enter_php_site
	printf '%s\n' "listen = unix:$T/web.sock?mode=0666" 'take = bind' >> "$CONF"
	start_site
	reloads_while_busy
}
