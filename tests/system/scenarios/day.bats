# One person's day: a server, a bot, a queue worker and a nightly job are started, watched, updated,
# brought back after a reboot and deleted, each by a command as somebody types it.

load ../../lib/common

setup() {
	common_setup
	need node python3
	export NO_COLOR=1 PORT
	mkdir bin
	export PATH=$T/bin:$PATH
	printf '#!/bin/sh\nexit 127\n' > bin/systemctl # as if it were not installed
	chmod +x bin/systemctl
}

teardown() {
	brood shutdown --all > /dev/null 2>&1 || true
	common_teardown
}

# release N: the shop's release N, which says so
release() {
	mkdir -p "shop/releases/$1"
	cat > "shop/releases/$1/shop.js" << END
require("http").createServer((q, a) => a.end("release $1\n")).listen(process.env.PORT, "127.0.0.1")
console.log("shop: release $1")
END
	ln -sfn "releases/$1" shop/current
}

# The bot says what is in the file "news"; the queue worker prints and removes what is in queue/.
programs() {
	release 1
	mkdir bot queue
	cat > bot/bot.py << 'END'
import os, time
print("bot: hello", flush=True)
news = ""
while not news.endswith("\n"):
    time.sleep(0.1)
    news = open("news").read() if os.path.exists("news") else ""
print("bot: " + news, end="", flush=True)
while True:
    time.sleep(1000)
END
	cat > mails.py << 'END'
import os, time
print("mails: waiting", flush=True)
while True:
    for name in sorted(os.listdir("queue")):
        os.remove(os.path.join("queue", name))
        print("mails: sent " + name, flush=True)
    time.sleep(0.1)
END
}

wrote() {
	grep -q "$1" "$2"
}

serves() {
	[ "$(get / 2> /dev/null)" = "$1" ]
}

# are STATE APP...: the apps that are in that state, in the list that everybody sees
are() {
	local state=$1

	shift
	[ "$(brood | awk -v state="$state" 'NR > 1 && $2 == state {print $1}' | xargs)" = "$*" ]
}

sent_reminder() {
	brood logs mails | grep -q 'sent reminder'
}

@test "a server, a bot and a queue worker, from the first start to the end" {
	programs

	# Start them.
	(cd shop/current && brood start -- node shop.js)
	(cd bot && brood start -l none -- python3 bot.py)
	brood start -l none -- python3 mails.py
	retry_until 20 are ready bot mails shop
	retry_until 20 serves "release 1"

	# Follow what all of them write.
	brood logs -f > followed 3>&- &
	follower=$!
	PIDS+=("$follower")
	retry_until 20 wrote 'shop.0 *| shop: release 1' followed
	echo "it rains" > bot/news
	touch queue/invoice
	retry_until 20 wrote 'bot.0 *| bot: it rains' followed
	retry_until 20 wrote 'mails.0 *| mails: sent invoice' followed

	# Deploy a new release of the shop.
	release 2
	run -0 brood reload shop
	retry_until 20 serves "release 2"
	retry_until 20 wrote 'shop.0 *| shop: release 2' followed
	kill -INT "$follower"
	wait "$follower" || true

	# Add a nightly job, and try it.
	run -0 brood start -a backup --schedule "0 3 * * *" -- sh -c "echo saved >> '$T/backups'"
	[[ $output == *"backup: scheduled" ]]
	are scheduled backup
	run -0 brood run-now backup
	retry_until 20 test -s backups
	[ "$(cat backups)" = saved ]

	# The machine is restarted: all has ended, and the run directory is empty.
	run -0 brood enable
	[[ $output == *"brood start --all"* ]]
	brood shutdown --all
	rm -rf "$RUN_DIR"
	are stopped backup bot mails shop
	run -0 brood start --all --timeout 5m
	retry_until 20 are ready bot mails shop
	retry_until 20 serves "release 2"
	touch queue/reminder
	retry_until 20 sent_reminder

	# Delete everything. The logs are named, so that they can be read or removed.
	run -0 brood delete all
	for app in backup bot mails shop; do
		[[ $output == *"$app: deleted; its log is kept: $BROOD_STATE_DIR/$app.log"* ]]
	done
	rm "$BROOD_STATE_DIR"/*.log*
	run -64 brood
	[ -z "$(find "$BROOD_STATE_DIR" "$RUN_DIR" -type f ! -name .steer)" ]
}
