# contrib/recipes/h3 and metrics-port: Node.js apps that open their ports in unusual ways.

load ../../lib/common
load ../../lib/recipe_node

setup_file() {
	node_packages h3 --omit=dev
}

setup() {
	common_setup
	need node curl
	export PORT
}

@test "h3: its workers share the port, and no request fails in a reload" {
	need_packages h3
	node_start h3 2
	node_serves /
	node_load_on -r 50
	run -0 ctl reload web
	retry_until 60 app_is .leaving 0
	node_load_off
}

start_metrics_port() {
	local main=$PORT

	free_port
	export METRICS_PORT=$PORT
	PORT=$main
	node_start metrics-port 1
}

reload_with_new_url() {
	retry_until 30 answers
	node_load_on -r 50
	echo 'DATABASE_URL = sqlite:new.db' >> "$CONF"
	run -0 ctl reload web
	retry_until 60 app_is .leaving 0
	node_load_off
	[[ $(curl -sSf -m 60 "http://127.0.0.1:$METRICS_PORT/") == requests_total* ]]
}

@test "metrics-port: no request fails in a reload, and the health check goes to the main port" {
	start_metrics_port
	reload_with_new_url
	sed -i 's/requests++;/response.statusCode = 500;/' app.js
	run -1 ctl reload web
	[[ $output == *"health check"*"500 Internal Server Error"* ]]
}

@test "metrics-port: without listen, no request fails in a reload that may change the addresses" {
	start_metrics_port
	stop_master
	sed -i '/^listen = /d; /^ready = /d; /^probe = /d' "$CONF"
	start_master
	reload_with_new_url
}
