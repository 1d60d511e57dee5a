# common.bash: installs brood in the guest, and has the helpers of the tests there.
# shellcheck shell=bash

# shellcheck disable=SC2034 # used by the other files
hello=/usr/local/bin/brood-hello

# retry COMMAND...: until it succeeds. The guest's clock counts instructions, so a busy host does not use up the time.
retry() {
	local end=$((SECONDS + 45))

	until "$@"; do
		[ $SECONDS -lt $end ] || return 1
		sleep 0.3
	done
}

# "set -e" ignores a command after "!".
fails() {
	! "$@"
}

# "jq -e" is not enough: jq 1.6 exits 0 on empty input, as after a refused connection.
json_holds() {
	local result

	result=$(jq --exit-status "$@") && [ -n "$result" ] && printf '%s\n' "$result"
}

# login USER COMMAND...: in an ssh session of its own.
login() {
	# shellcheck disable=SC2029
	ssh "$1@localhost" "${@:2}"
}

get() {
	curl -fsS --max-time 30 "http://127.0.0.1:$1"
}

serves() {
	retry get "$1"
}

cgroup_of() {
	echo "/sys/fs/cgroup$(sed -n 's/^0:://p' "/proc/$1/cgroup")"
}

# loses_nothing PORT COMMAND...: all requests that are sent while the command runs are answered.
loses_nothing() {
	local client

	python3 /root/files/client.py "$1" /run/sending 0.02 & # a busy guest is slow to emulate
	client=$!
	retry test -e /run/sending
	"${@:2}"
	rm /run/sending
	wait $client
}

# Root's. In an installation that is not the package, it may be below the prefix.
state_dir() {
	local prefix=''

	[ -d /var/lib/brood/saved ] || prefix=$(< /root/files/prefix)
	echo "$prefix/var/lib/brood"
}

show_logs() {
	rm -f /run/sending
	find "$(state_dir)" /home/*/.local/state/brood -name '*.log' -mmin -1 -exec tail -v -n 15 {} +
	journalctl --no-pager -q -n 25
}

install_prefix() {
	local prefix

	prefix=$(< files/prefix)
	mkdir -p "$prefix" /etc/brood
	tar -x -f files/brood.tar -C "$prefix" --no-same-owner
	ln -s "$prefix"/*bin/* /usr/bin/
	ln -s "$prefix/libexec/brood/brood-hello" $hello
	ln -s /dev/null /etc/tmpfiles.d/tmp.conf # the prefix may be below /tmp
	sed -e 's|@s\?bindir@|/usr/bin|' -e 's|@sysconfdir@|/etc|' -e 's|@UNIT_TYPE@|notify|' \
		files/broodd@.service.in > /etc/systemd/system/broodd@.service
}

install_brood() {
	if [ -e files/brood.deb ]; then
		dpkg -i files/brood.deb
		brood version | grep -F "(build $(cat files/commit))"
		ln -s /usr/lib/*/brood/brood-hello $hello
	else
		install_prefix
	fi
	install -m 644 guest/web.py /srv/
	echo "# $(uname -sr), $(systemctl --version | sed -n 1p)"
	brood --version
	sync
}
