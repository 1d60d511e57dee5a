# A program of Node's with a primary half of its own: it is named, or runs.

load ../../lib/common

setup() {
	common_setup
	need node
	export NO_COLOR=1
	cat > app.js << 'END'
const cluster = require('cluster');

if (cluster.isPrimary) {
	cluster.fork();
	cluster.on('message', (worker, m) => console.log(`requests: ${m.count}`));
} else {
	require('http').createServer((request, response) => response.end('served\n'))
		.listen(process.env.PORT, '127.0.0.1', () => process.send({count: 7}));
}
END
}

# web KEY...: the program, with these further keys
web() {
	{
		printf '[app:web]\ncommand = node app.js\ndirectory = %s\nlisten = 127.0.0.1:%s\n' "$T" "$PORT"
		printf '%s\n' "$@"
		printf '[env:web]\nPORT = %s\n' "$PORT"
	} | write_conf
	start_master
	retry_until 20 all_ready
	retry_until 20 answers
}

@test "messages to a primary that does not run are named once, with what to set" {
	web 'workers = 2'
	retry_until 20 logged 'messages to the cluster primary .*node_primary = yes.*relay = all'
	retry_until 20 have_sent 2
	log_count_is 'messages to the cluster primary' 1
}

# have_sent N: so many workers have sent a message that nobody took
have_sent() {
	[ "$(brood status --json | jq '[.apps[0].slots[].worker.messages_skipped|select(. > 0)]|length')" = "$1" ]
}

@test "skipped primary code draws one warning, and why shows it until node_primary is set" {
	web 'workers = 2'
	log_has 'cluster.isPrimary does not run.*only forks.*node_primary = yes'
	ctl reload web
	ctl upgrade
	log_count_is 'cluster.isPrimary does not run' 1
	run -0 ctl why web
	[ "$(grep -c 'node_primary = yes' <<< "$output")" = 1 ]

	sed -i 's/^workers = 2/workers = 1\nnode_primary = yes/' "$CONF"
	ctl reload web
	log_has 'requests: 7'
	run -0 ctl why web
	[[ $output != *node_primary* ]]
}

@test "an app that only listens is not warned of a primary, even if it hides its stack traces" {
	cat > app.js <<- END
		Error.stackTraceLimit = 0;
		Error.prepareStackTrace = () => 'hidden';
		require('http').createServer((request, response) => response.end(new Error().stack))
			.listen($PORT, '127.0.0.1');
	END
	web 'workers = 1'
	[ "$(get /)" = hidden ]
	run -0 ctl events
	[[ $output != *isPrimary* ]]
}

@test "listening keeps a stack trace hook that an agent guards with a setter" {
	cat > app.js <<- END
		let hook;
		const agent = () => (hook ? hook() : 'unmapped');
		Object.defineProperty(Error, 'prepareStackTrace',
			{configurable: true, get: () => agent, set: (f) => (hook = f === agent ? null : f)});
		Error.prepareStackTrace = () => 'mapped';
		require('http').createServer((request, response) => response.end(new Error().stack))
			.listen($PORT, '127.0.0.1');
	END
	web 'workers = 1'
	[ "$(get /)" = mapped ]
}

@test "draining an app that only listens draws no warning about the cluster module" {
	echo "require('http').createServer((_, r) => r.end()).listen($PORT, '127.0.0.1');" > app.js
	web 'workers = 1'
	ctl reload web
	stop_master
	run -1 grep -E 'isPrimary|cluster module' "$LOG"
}

@test "with a frozen Error, listening draws no warning, and asking for the role does" {
	cat > app.js <<- END
		Object.freeze(Error);
		require('http').createServer((request, response) =>
			response.end(request.url === '/role' ? String(require('cluster').isPrimary) : 'ok'))
			.listen($PORT, '127.0.0.1');
	END
	web 'workers = 1'
	run -0 ctl events
	[[ $output != *isPrimary* ]]
	[ "$(get /role)" = false ]
	retry_until 20 logged 'cluster.isPrimary does not run'
}

@test "with take = bind and one worker the primary runs, and forks its own workers" {
	web 'workers = 1' 'take = bind'
	retry_until 20 logged 'requests: 7'
}

@test "behind env, each worker is its own primary, which is where log4js writes" {
	cat > app.js <<- END
		console.log('primary:', require('cluster').isPrimary);
		require('http').createServer((request, response) => response.end()).listen($PORT, '127.0.0.1');
	END
	printf '[app:web]\ncommand = env node app.js\nworkers = 2\n' | write_conf
	start_master
	all_ready
	retry_until 20 log_count_is 'primary: true' 2
}
