# Real apps serve and reload inside the sandbox, under a master that an ordinary user runs.

load ../../lib/common
load ../../lib/recipe_node
load ../../lib/recipe_go
load ../../lib/sandbox

setup_file() {
	node_packages express --omit=dev
	go_build go-http
}

setup() {
	common_setup
	PATH=$top_builddir:$TOOLS_DIR:/usr/bin:$PATH # programs that an ordinary user can run
	need python3 jq
	need_landlock
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# serves_sandboxed PATH ARG...: starts the app in ./web, and reloads it under load.
serves_sandboxed() {
	local before

	touch "$T/secret"
	be_ordinary
	cd web || return 1
	NAME=web
	brood start --sandbox -a web -n "${WORKERS:-2}" --set min_uptime=50ms --set stall_after=10s "${@:2}"
	before=$(worker 0)
	node_load_on -r 20 -u "$1"
	ctl reload web
	retry_until 60 app_is .leaving 0
	node_load_off
	[ "$(worker 0)" != "$before" ]
	[ "$(app .ready)" = "${WORKERS:-2}" ]
	app_is .crashes 0
	grep -q '^Max file locks  *[0-9]' "/proc/$(worker 0)/limits"
	run -1 ctl exec web -- cat "$T/secret"
}

@test "Express" {
	need node
	need_packages express
	mkdir web
	cp -R "$top_srcdir/contrib/recipes/express/app.js" "$NPM/express/node_modules" web/
	serves_sandboxed /ping -l "127.0.0.1:$PORT?as=3000" -- node app.js
	retry_until 20 counts_requests
}

counts_requests() {
	get /ping && ctl metrics | grep '^brood_requests_total.* [1-9]'
}

@test "Django under gunicorn, with migrations and SQLite" {
	need gunicorn django-admin
	mkdir -p web/db
	django-admin startproject shop web
	sed -i "s|'db.sqlite3'|'db/db.sqlite3'|; s|\"db.sqlite3\"|'db/db.sqlite3'|" web/shop/settings.py
	echo 'ALLOWED_HOSTS = ["*"]' >> web/shop/settings.py
	cat > web/shop/urls.py <<- END
		from django.contrib.auth.models import User
		from django.http import HttpResponse
		from django.urls import path

		def count(request):
		    return HttpResponse(str(User.objects.count()))

		urlpatterns = [path("", count)]
	END
	WORKERS=1 serves_sandboxed / --set sandbox_write=db --set 'release=python3 manage.py migrate auth' \
		--set sandbox_connect=none -- gunicorn --bind "127.0.0.1:$PORT" shop.wsgi
	[ "$(get /)" = 0 ]
}

@test "Puma" {
	need puma
	mkdir web
	cp "$top_srcdir/contrib/recipes/puma/config.ru" web/
	WORKERS=1 serves_sandboxed / -- puma --bind "tcp://127.0.0.1:$PORT"
}

@test "a Go binary" {
	need go
	mkdir web
	cp "$GO_BUILD/server" web/
	serves_sandboxed / -e "PORT=$PORT" -- ./server
}
