# contrib/recipes/uwsgi-nginx and php-fpm: busy servers on a UNIX socket behind nginx, which retries nothing.

load ../../lib/common
load ../../lib/recipe_server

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

# reloads_while_busy [COMMAND]: eight clients that never pause keep the server's two workers busy.
reloads_while_busy() {
	local load before

	spawn sh -c 'exec "$@" > "$0"' "$T/load" \
		"$top_builddir/tests/bench/load" -p "$PORT" -u '/io?ms=200' -d 0 -k 8 -q 0 -t "$SLOW"
	load=$SPAWNED
	retry_until 20 load_runs "$load"
	for _ in 1 2; do
		before=$(worker 0)
		timeout 120 brood -i "$NAME" "${1:-reload}" web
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
	# A busy PHP-FPM is cut off after a quarter of stop_timeout.
	sed -i '/^command = /s/$/ --allow-to-run-as-root/; s/^stop_timeout.*/stop_timeout = 30s/' "$CONF"
}

@test "uwsgi-nginx: no request fails when busy workers are reloaded" {
	need uwsgi uwsgi_python3
	enter_site uwsgi-nginx
	start_site
	reloads_while_busy
}

@test "uwsgi-nginx: the same holds for a single process that binds the socket itself" {
	need uwsgi uwsgi_python3
	enter_site uwsgi-nginx
	sed -i "s|--master --processes [^ ]*|--threads 2 --chmod-socket=666|; s|fd://3|$T/web.sock|; /^listen/d; /^take/d" "$CONF"
	start_site
	reloads_while_busy
}

# Nobody else accepts then, so the old server is cut off after a quarter of stop_timeout.
@test "uwsgi-nginx: the same holds in a restart" {
	need uwsgi uwsgi_python3
	enter_site uwsgi-nginx
	sed -i 's/^stop_timeout.*/stop_timeout = 30s/' "$CONF"
	start_site
	reloads_while_busy restart
}

@test "unicorn: the same holds on a UNIX socket without any setting" {
	need unicorn
	enter_site uwsgi-nginx
	echo 'run ->(env) { sleep 0.2; [200, {"content-length" => "2"}, ["ok"]] }' > "$T/config.ru"
	sed -i 's|uwsgi_pass \([^;]*\)|proxy_pass http://\1|' nginx.conf
	printf '%s\n' '[master]' "name = $NAME" '[app:web]' 'workers = 1' 'stop_timeout = 1h' \
		"command = unicorn -E production -l $T/web.sock $T/config.ru" > "$CONF"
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
