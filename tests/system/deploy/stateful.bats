# Real servers that keep state lose no acknowledged write in a deploy, and refuse no client.

load ../../lib/common
load ../../lib/recipe_node

setup_file() {
	PACKAGES_IN=tests/system node_packages json-server
}

teardown() {
	touch "$T/enough"
	brood shutdown --all > /dev/null
	common_teardown
}

# keep_writing FUNCTION: calls it with 1, 2, 3 and so on, until the file "enough" exists.
keep_writing() {
	for ((n = 1; n < 100000; n++)); do
		[ ! -e enough ] || break
		if "$1" $n 2>> errors; then echo $n >> acknowledged; fi
	done
}

has_more_than() {
	[ "$(wc -l < acknowledged)" -gt "$1" ]
}

# deploy_under_writes APP FUNCTION: every one of the six workers acknowledges some writes.
deploy_under_writes() {
	local before

	touch acknowledged errors
	spawn keep_writing "$2"
	for _ in 1 2 3 4 5; do
		retry_until 60 has_more_than $(($(wc -l < acknowledged) + 3))
		before=$(brood pid "$1")
		brood deploy "$1"
		ended "$before"
	done
	retry_until 60 has_more_than $(($(wc -l < acknowledged) + 3))
	touch enough
	wait "$SPAWNED"
	echo "# $(wc -l < acknowledged) writes acknowledged, $(wc -l < errors) errors"
	cat errors
}

# The file "stored" may also have a write whose client left before the acknowledgment.
nothing_is_missing() {
	[ -z "$(comm -23 <(sort acknowledged) <(sort stored))" ]
}

publish() {
	mosquitto_pub -h 127.0.0.1 -p "$PORT" -q 1 -r -t "orders/$1" -m "$1"
}

post() {
	curl -fsS -m 60 -o /dev/null -H 'Content-Type: application/json' -d "{\"id\": $1}" \
		"http://127.0.0.1:$PORT/orders"
}

@test "Mosquitto, with no flag, keeps every retained message through five deploys" {
	PATH=$PATH:/usr/sbin
	need mosquitto mosquitto_pub mosquitto_sub
	cat > mosquitto.conf <<- END
		listener $PORT 127.0.0.1
		allow_anonymous true
		user $(id -un)
		persistence true
		persistence_location $T/
	END
	brood start -a broker -- mosquitto -c mosquitto.conf
	deploy_under_writes broker publish
	run ! grep -i refused errors
	# The broker sends what it has retained first, so a later message marks the end.
	spawn eval "mosquitto_sub -h 127.0.0.1 -p $PORT -t 'orders/#' --retained-only > stored"
	retry_until 60 eval "mosquitto_pub -h 127.0.0.1 -p $PORT -t orders/end -m end; ended $SPAWNED"
	nothing_is_missing
}

@test "json-server, with --single, keeps every record through five deploys" {
	need node curl
	need_packages json-server
	echo '{"orders": []}' > db.json
	brood start -a api --single -- node "$NPM/json-server/node_modules/.bin/json-server" \
		--quiet --host 127.0.0.1 --port "$PORT" db.json
	deploy_under_writes api post
	[ ! -s errors ]
	curl -fsS "http://127.0.0.1:$PORT/orders" | jq '.[].id' > stored
	nothing_is_missing
}
