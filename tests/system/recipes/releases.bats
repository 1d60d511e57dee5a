# contrib/recipes/celery, sidekiq, uwsgi and tomcat: a good release replaces the workers without
# losing work, and a broken one fails the reload and replaces nobody.

load ../../lib/common
load ../../lib/recipe_server

setup() {
	common_setup
	plain_build_only
	export PYTHONDONTWRITEBYTECODE=1 LISTEN=127.0.0.1:$PORT
}

# start_copy RECIPE: starts a master on a copy of the recipe, which the test can edit.
start_copy() {
	cp -R "$top_srcdir/contrib/recipes/$1" "$T/recipe"
	chmod -R u+w "$T/recipe"
	cd "$T/recipe" || return
	CONF=brood.conf NAME=$1
	start_master
}

start_redis() {
	export REDIS_URL=redis://127.0.0.1:$PORT
	spawn redis-server --bind 127.0.0.1 --port "$PORT" --save ""
	retry_until 20 redis-cli -p "$PORT" ping
}

# reload_fails TEXT: the reload fails, says TEXT, and leaves the workers as they were.
reload_fails() {
	local pids

	pids=$(json_of '.apps[0].slots[].worker.pid' status)
	run -1 ctl reload
	[[ $output == *"$1"* ]]
	[ "$(json_of '.apps[0].slots[].worker.pid' status)" = "$pids" ]
}

# queue_releases FILE ENQUEUE: FILE has the job, and `ENQUEUE PATH` asks it to count PATH's lines.
queue_releases() {
	mkfifo "$T/slow"
	echo line > "$T/quick"
	"$2" "$T/slow"
	retry_until 60 logged "reading $T/slow"

	sed -i 's/ lines"/ rows"/' "$1"
	run -0 ctl reload
	retry_until 60 logged "$STOPPING"
	printf '1\n2\n' | timeout 20 tee "$T/slow"
	log_has "$T/slow has 2 lines"
	retry_until 60 has_no_leaving_worker

	echo 'nothing_of_that_name' >> "$1"
	reload_fails nothing_of_that_name
	sed -i '$d' "$1"
	"$2" "$T/quick"
	retry_until 60 logged "$T/quick has 1 rows"
	server_stops
}

has_no_leaving_worker() {
	[ "$(json_of '.apps[0].leaving' status)" = 0 ]
}

enqueue_celery() {
	celery -A tasks call tasks.count_lines --args "[\"$1\"]"
}

enqueue_sidekiq() {
	redis-cli -p "$PORT" lpush queue:default "{\"class\": \"CountLines\", \"args\": [\"$1\"]}"
}

@test "celery: a task outlives a reload, and a broken release replaces nobody" {
	need celery redis-server
	start_redis
	CONCURRENCY=1 start_copy celery
	STOPPING='Warm shutdown' queue_releases tasks.py enqueue_celery
}

@test "sidekiq: a job outlives a reload, and a broken release replaces nobody" {
	need sidekiq redis-server
	start_redis
	start_copy sidekiq
	STOPPING='Shutting down' queue_releases jobs.rb enqueue_sidekiq
}

@test "uwsgi: no request fails in a reload, and a broken release replaces nobody" {
	need uwsgi uwsgi_python3
	WORKERS=2 start_copy uwsgi
	sed -i 's/b"pid /b"new pid /' app.py
	server_reloads
	[[ $(get /) == "new pid "* ]]
	echo "import nothing_of_that_name" > app.py
	reload_fails nothing_of_that_name
	server_serves 2
	server_stops
}

@test "tomcat: a good release replaces the JVM, and one whose application fails to start does not" {
	local pid code=0 xml=webapps/ROOT/WEB-INF/web.xml

	need java /usr/share/tomcat10/bin/catalina.sh
	start_copy tomcat
	[ "$(get /)" = "Hello from Tomcat" ]
	pid=$(worker 0)
	echo "Hello again" > webapps/ROOT/new.html
	sed -i 's/index.html/new.html/' "$xml"
	run -0 ctl reload
	[ "$(worker 0)" != "$pid" ]
	[ "$(get /)" = "Hello again" ]

	sed -i 's|</web-app>|<listener><listener-class>Missing</listener-class></listener>&|' "$xml"
	# Do not wait out the recipe's two minutes: end the trial once Tomcat has refused the check.
	spawn ctl reload
	retry_until 120 logged 'not ready yet: 404'
	ctl rollback web
	wait "$SPAWNED" || code=$?
	[ "$code" = 1 ]
	[ "$(get /)" = "Hello again" ]
	server_stops
}
