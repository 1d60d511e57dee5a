# masters.bash: starts, reloads and stops an app of four workers with default settings. A row names its master:
#
#	PROGRAM-WAY	under brood. PROGRAM is node (node:http), or asyncio, serial or gunicorn (servers.py).
#			WAY is bare (brood start), listen (brood start -l) or file (brood start -c)
#			gunicorn is one brood worker with four workers of its own, as the manuals advise
#	cluster		the Node program under a minimal primary that uses the cluster module
#	cluster_none	the same with SCHED_NONE, so that the workers accept from one shared socket
#	pm2		the Node program in PM2's cluster mode; only if pm2 is in PATH
#	gunicorn	a WSGI app with gunicorn's default workers
#
# The caller sets "here" to this directory.
: "${here:?}"
# shellcheck source=/dev/null
. "$here/../lib/cluster.bash"
export BROOD_LIBEXEC_DIR=$here/../../src/node PM2_HOME=$T/pm2 PYTHONDONTWRITEBYTECODE=1
export PM2_DISABLE_VERSION_CHECK=true
unset NODE_EXTRA_CA_CERTS # parsing them can add 200 ms to each start of Node.js
mkdir -p "$PM2_HOME" && touch "$PM2_HOME/touch" # or PM2 reports its installation over the network
cp "$here/servers.py" "$here"/node/{http,primary}.cjs "$T"
cd "$T" || exit 1

start_brood() {
	local command=(python3 servers.py "$1") options=(-i long -a web) copies=4

	[ "$1" != node ] || command=(node http.cjs)
	[ "$1" != gunicorn ] || copies=1 command=(gunicorn --workers 4 --bind "127.0.0.1:$PORT" servers:wsgi)
	options+=(-n "$copies")
	case $2 in
	bare) brood start "${options[@]}" -- "${command[@]}" ;;
	listen) brood start "${options[@]}" -l "127.0.0.1:$PORT" -- "${command[@]}" ;;
	file)
		printf '[app:web]\ncommand = %s\nworkers = %s\nlisten = 127.0.0.1:%s\n' \
			"${command[*]}" "$copies" "$PORT" > long.conf
		brood start -c long.conf
		;;
	esac && MASTER=$(brood -i long pid)
}

start_row() {
	pick_port
	export PORT
	case $1 in
	cluster)
		WORKERS=4 APP=http node primary.cjs &
		MASTER=$!
		;;
	cluster_none)
		NODE_CLUSTER_SCHED_POLICY=none WORKERS=4 APP=http node primary.cjs &
		MASTER=$!
		;;
	gunicorn)
		gunicorn --workers 4 --bind "127.0.0.1:$PORT" servers:wsgi &
		MASTER=$!
		;;
	pm2) pm2 start http.cjs -i 4 --name web && MASTER=$(< "$PM2_HOME/pm2.pid") ;;
	*) start_brood "${1%-*}" "${1#*-}" ;;
	esac > "$T/log" 2>&1 && until_true 60 has_four "$1"
}

# The processes that serve requests.
workers() {
	case $1 in
	gunicorn-*) worker_pids | xargs -r -n 1 pgrep -P ;;
	*-*) worker_pids ;;
	*) children_of_master | xargs -n 1 ;;
	esac
}

has_four() {
	[ "$(workers "$1" | wc -l)" = 4 ]
}

reload() {
	case $1 in
	*-*) brood -i long reload ;;
	pm2) pm2 reload web ;;
	*) kill -HUP "$MASTER" ;;
	esac > /dev/null
}

stop_row() {
	[ "$1" != pm2 ] || pm2 kill > /dev/null
	cluster_stop
}
