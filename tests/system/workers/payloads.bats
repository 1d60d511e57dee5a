# Any valid JSON in a message either arrives or is dropped with a warning, and ends no worker.

load ../../lib/common
load ../../lib/slots

# send_data JSON: the worker in slot 0 sends it to slot 1.
send_data() {
	say 0 "{\"brood\":\"send\",\"to\":\"web.1\",\"data\":$1}"
}

@test "generated values arrive equal between C, Node.js and Python workers" {
	local programs=$TESTS_DIR/system/programs/messages slot

	need node python3
	cd "$T"
	cat > worker <<- END
		exec > heard.\$BROOD_SLOT
		case \$BROOD_SLOT in
		0) exec "${top_builddir:?}/tests/system/message_worker" ;;
		1) exec node "$programs/worker.cjs" ;;
		2) exec python3 "$programs/worker.py" ;;
		esac
	END
	write_conf <<- END
		[app:web]
		command = sh worker
		directory = $T
		workers = 3
		take = node
		ready = channel
		message_max = 64K
	END
	start_master
	retry_until 20 app_is .ready 3
	python3 "$programs/check.py" "${MESSAGE_SEED:-1}" "$RUN_DIR/brood.sock"
	retry_until 20 log_count_is 'libbrood refused a message' 3
	for slot in 1 2; do
		log_has "web\.$slot.*dropped a message.*15 levels"
		log_has "web\.$slot.*dropped a message.*message_max"
	done
	[ "$(event_count message_dropped)" = 4 ]
	app_is .starts 3
	app_is .deaths 0
	stop_master
}

@test "brood send passes on what Jansson rejects, and refuses what exceeds a limit" {
	speakers 1
	ctl send web $'["\\ud83d\\ude00",\n "\\u0000", 18446744073709551616, 0.1]'
	retry_until 20 grep -qF '"data":["😀","\u0000",18446744073709551616,0.1]}' "$T/heard.0"
	run -64 ctl send web '[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]'
	[[ $output == *"15 levels"* ]]
	# This would raise an exception in every worker of a Ruby app.
	run -64 ctl send web '"\u0000\ud83d"'
	[[ $output == *"half an emoji"* ]]
	stop_master
}

@test "why shows the latest loss, even if its cause was logged earlier" {
	speakers 2
	say 0 '{"brood":"send","to":"web.7","data":1}'
	send_data '[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]'
	log_has 'dropped a message.*15 levels'
	[[ $(ctl why web) == *"15 levels"* ]]
	say 0 '{"brood":"send","to":"web.7","data":1}'
	send_data '"end"'
	retry_until 20 heard 1 '"data":"end"'
	[[ $(ctl why web) == *"without a recipient"* ]]
	[ "$(event_count message_dropped)" = 2 ]
	stop_master
}

@test "each cause of a loss is logged once, even across an upgrade" {
	local round zeros

	printf -v zeros %04299d 0
	KEYS='relay = all' speakers 2
	for round in 1 2; do
		send_data "10$zeros"
		say 0 '{"brood":"send","to":"web.7","data":1}'
		say 0 'not JSON'
		send_data "[$round$zeros,0.00$zeros]"
		retry_until 20 grep -qF "[$round$zeros,0.00$zeros]" "$T/heard.1"
		[ "$round" = 2 ] || ctl upgrade
	done
	run ! grep -qF "10$zeros" "$T/heard.1"
	app_is .deaths 0
	stop_master
	log_count_is 'dropped a message.*4300 digits' 1
	log_count_is 'dropped a message without a recipient' 1
	log_count_is 'dropped a message.*not valid JSON' 1
}

@test "a worker that skips what it cannot parse, like an older libbrood, draws a warning" {
	cat > "$T/worker" <<- 'END'
		[ "$BROOD_SLOT" = 0 ] || exec "$1"
		exec <&"$BROOD_CHANNEL_FD" >&"$BROOD_CHANNEL_FD"
		echo '{"brood":"ready"}'
		while read -r line; do
			[[ $line != *ping* || $line == *u0000* ]] || echo "${line/ping/pong}"
		done
	END
	write_conf <<- END
		[app:web]
		command = bash $T/worker ${top_builddir:?}/tests/system/message_worker
		workers = 2
		listen = none
		ready = channel
	END
	start_master
	retry_until 20 app_is .ready 2
	ctl send web '"\u0000"'
	log_has 'web\.0.*dropped a message that the worker cannot parse'
	log_has 'web\.1.*u0000"]'
	stop_master
	log_count_is 'dropped a message' 1
}
