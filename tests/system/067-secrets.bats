# Secrets stay secret. A marker is planted wherever a value can come from, warnings and errors are provoked, and
# everything that the master emits is searched for the marker.

load ../lib/common

MARK=Zq7marker

member() {
	setpriv --reuid 65534 --regid 65534 --groups 65533 brood -i "$NAME" "$@"
}

# Saves the reply of a member of control_group, whether or not the command succeeds.
collect() {
	member "$@" >> "$T/seen/replies" 2>&1 || true
	member "$@" --json >> "$T/seen/replies" 2>&1 || true
}

collect_everything() {
	local app path

	collect status
	collect ls
	collect events -n 1000
	collect logs
	collect metrics
	collect config
	collect apply --dry-run
	collect probe web.0
	for app in web job; do
		collect describe $app
		collect why $app
		collect env $app.0
	done
	retry_until 20 answers "$HTTP"
	for path in status.json page.json metrics readyz livez; do
		curl -sS -m 30 "http://127.0.0.1:$HTTP/$path" >> "$T/seen/http"
	done
}

# Appends each line to the good configuration in turn, and has a member reload it.
refuse_each() {
	local line

	for line; do
		printf '%s\n[app:new]\n%s\n' "$GOOD" "$line" > "$CONF"
		run ! member reload
		echo "$output" >> "$T/seen/replies"
	done
	echo "$GOOD" > "$CONF"
}

@test "no log, event, hook, endpoint or reply to control_group contains a secret" {
	need_root
	need setpriv curl
	open_to_all
	WEB=$PORT
	free_port
	HTTP=$PORT
	export TOKEN=$MARK-token URL="postgres://shop:$MARK'\$\$@db/shop" DIR=$T/$MARK-dir
	mkdir "$T/seen" "$DIR"
	printf '#!/bin/sh\nexit 3\n' > "$DIR/$TOKEN"
	chmod +x "$DIR/$TOKEN"
	printf '%s\n' "A=x #$MARK" "B=$MARK"$'\xff' "$MARK=y #z" > "$T/plain.env"
	printf '%s\n' "KEY=-----BEGIN" "$MARK" "${MARK}2=\"open" "C=\${$MARK}" "${MARK}3='a' b" > "$T/.env"
	printf '%s\n' "$MARK=\"open" "$MARK" > "$T/bad.env"
	write_conf << END
control_group = 65533
[app:web]
command = sh -c 'exec badworker' \${URL}
listen = 127.0.0.1:$WEB
workers = 1
directory = \${DIR}
log = file:\${DIR}/web.log
release = true --database \${URL}
probe = exec:\${DIR}/\${TOKEN}
probe_interval = 100ms
probe_failures = 1
env_file = plain.env
dotenv = .env
[env:web]
D = \${URL}
E = x #$MARK
F = '$MARK'
[app:job]
command = \${DIR}/\${TOKEN}
workers = 1
schedule = 0 3 1 1 *
[hook:chat]
on = warning died failed rollout-failed
pause = 10ms
command = sh -c 'cat >> $T/seen/hook' \${TOKEN}
[hook:missing]
on = warning
command = /no/\${TOKEN}
[http]
listen = 127.0.0.1:$HTTP
END
	GOOD=$(< "$CONF")
	start_master_unready
	retry_until 20 logged 'web\.0 .*\$\{TOKEN\}'
	collect run-now job
	refuse_each 'command = /no/${TOKEN}' 'command = "x ${URL}"' 'directory = /no/${TOKEN}' \
		'user = ${TOKEN}' 'listen = ${URL}' 'listen = ${TOKEN}' 'schedule = ${URL}' \
		'after = ${TOKEN}' 'log = file:/no/${TOKEN}/log' 'release = ${TOKEN}' \
		'env_file = ${TOKEN}' 'env_file = bad.env' 'include = /no/${TOKEN}' \
		$'command = nothing\n[env:new]\nPATH = /no/${TOKEN}'
	printf '%s\n[app:new]\ncommand = true\nrelease = false\n' "$GOOD" > "$CONF"
	collect reload
	grep -q 'web .*${DIR}' "$T/seen/replies"
	echo "$GOOD" > "$CONF"
	collect_everything
	ctl upgrade
	collect run-now job
	collect_everything
	[[ $(ctl describe web) == *"$MARK"* ]]
	retry_until 20 grep -q 'TOKEN' "$T/seen/hook"
	stop_master
	grep -q '/no/${TOKEN}' "$T/seen/replies"
	grep -q '\.env:2:1' "$LOG"
	run -1 grep -r "$MARK" "$T/seen" "$LOG"
}
