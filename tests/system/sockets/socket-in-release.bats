# A UNIX socket inside a release is one socket for all releases, and its file follows the release link.

load ../../lib/common
load ../../lib/state

setup() {
	common_setup
	need python3
	NAME=web
	# It answers with its release, and deletes the file before it binds and when it exits.
	cat > app.py << 'END'
import contextlib, os, select, signal, socket, sys
path, release = sys.argv[1], os.path.basename(os.getcwd())
if release.startswith("bad"):
    sys.exit("broken")
s = socket.socket(socket.AF_UNIX)
with contextlib.suppress(FileNotFoundError):
    os.unlink(path)
s.bind(path)
s.listen()
s.setblocking(False)
stop, wake = socket.socketpair()
signal.signal(signal.SIGTERM, lambda *_: wake.send(b"x"))
while stop not in select.select([s, stop], [], [])[0]:
    with contextlib.suppress(OSError), s.accept()[0] as c:
        if c.recv(4096):
            c.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + release.encode())
with contextlib.suppress(FileNotFoundError):
    os.unlink(path)
END
	cat > app.js << 'END'
const fs = require("fs"), path = process.argv[2], release = require("path").basename(process.cwd());
if (release.startsWith("bad")) process.exit(1);
fs.rmSync(path, {force: true});
require("http").createServer((q, r) => r.end(release)).listen(path, () => fs.chmodSync(path, 0o660));
END
	SOCKET=tmp/sockets/app.sock
}

# configure COMMAND [KEY...]
configure() {
	printf '%s\n' '[app:web]' "command = $1" 'directory = current' 'workers = 2' "${@:2}" > brood.conf
}

make_release() {
	mkdir -p "releases/$1/tmp/sockets"
	cp app.py app.js "releases/$1"
}

link() {
	ln -s "releases/$1" next
	mv -T next current
}

# deploy_release RELEASE [APP]
deploy_release() {
	make_release "$1"
	link "$1"
	ctl deploy
	retry_until 60 left_all "${2:-web}"
}

answers_with() {
	[ "$(curl -sSf -m 20 --unix-socket "current/$SOCKET" http://localhost/)" = "$1" ]
}

socket_inode() {
	stat -c %i "current/$SOCKET"
}

follows_the_link() {
	local inode

	deploy_release 1
	inode=$(socket_inode)
	make_release bad
	link bad
	retry_until 20 answers_with 1
	run -1 ctl deploy
	answers_with 1
	link 1
	rm -r releases/bad
	deploy_release 2
	answers_with 2
	rm -r releases/1
	deploy_release 3
	answers_with 3
	ctl rollback
	retry_until 60 left_all
	answers_with 2
	link 2
	rm -r releases/3
	answers_with 2
	ctl reload
	retry_until 60 left_all
	answers_with 2
	[ "$(socket_inode)" = "$inode" ]
	[ "$(ls releases)" = 2 ]
	run ! grep 'was removed' <(ctl events)
	ctl shutdown
}

@test "one socket serves through a refused release, pruning, a rollback and a link that moves back" {
	configure "python3 app.py $SOCKET"
	follows_the_link
}

@test "the same holds if the program names the link" {
	configure "python3 app.py $T/current/$SOCKET"
	follows_the_link
}

@test "the same holds if listen names the socket" {
	configure "python3 app.py $SOCKET" "listen = unix:$T/current/$SOCKET"
	follows_the_link
}

@test "the same holds for Node.js workers, which delete the file themselves" {
	need node
	configure "node app.js $SOCKET"
	follows_the_link
}

@test "the file still follows the link after an upgrade, and if the link moves while the master is dead" {
	configure "python3 app.py $SOCKET" 'orphans = keep'
	deploy_release 1
	ctl upgrade
	make_release 2
	link 2
	ctl status # the master has seen the move by the time that it answers
	answers_with 1
	master=$(ctl pid)
	freeze "$master"
	make_release 3
	link 3
	rm -r releases/2
	kill -KILL "$master"
	retry_until 30 answers_with 1
	ctl deploy
	retry_until 60 left_all
	answers_with 3
	ctl shutdown
}

@test "a copy of the file, as cp -a makes one, is replaced by the socket" {
	configure "python3 app.py $SOCKET"
	deploy_release 1
	cp -a releases/1 releases/2
	link 2
	retry_until 20 answers_with 1
	ctl shutdown
}

@test "a release that lacks the directory gets one like that of the socket" {
	configure "python3 app.py $SOCKET"
	make_release 1
	chmod 751 releases/1/tmp/sockets
	deploy_release 1
	make_release 2
	rm -r releases/2/tmp
	link 2
	retry_until 20 answers_with 1
	[ "$(stat -c %a releases/2/tmp/sockets)" = 751 ]
	ctl deploy
	retry_until 60 left_all
	answers_with 2
	ctl shutdown
}

@test "a release that cannot have the socket is refused, and the message names a shared directory" {
	local listen

	for listen in "" "listen = unix:$T/current/$SOCKET"; do
		rm -rf releases
		configure "python3 app.py $T/current/$SOCKET" "$listen"
		deploy_release 1
		make_release 2
		mkdir "releases/2/tmp/sockets/.app.sock.brood"
		link 2
		run_failing ctl deploy
		[[ $output == *"a directory that all releases share"* ]]
		link 1
		answers_with 1
		ctl shutdown
	done
}

@test "a release can move the socket to a shared directory" {
	configure "python3 app.py $SOCKET"
	deploy_release 1
	make_release 2
	mv releases/2/tmp/sockets shared
	ln -s "$T/shared" releases/2/tmp/sockets
	link 2
	ctl deploy
	retry_until 60 left_all
	rm -r releases/1
	answers_with 2
	ctl shutdown
	[ -z "$(ls -A shared)" ]
}

@test "root does not follow a user's link to put the socket into another directory" {
	need_facility users
	open_to_all
	configure "python3 app.py $SOCKET" 'user = nobody'
	make_release 1
	make_release 2
	mkdir roots
	rmdir releases/2/tmp/sockets
	ln -s "$T/roots" releases/2/tmp/sockets
	chown -hR nobody releases/*
	deploy_release 1
	link 2
	run -1 ctl deploy
	[ -z "$(ls -A roots)" ]
	ctl shutdown
}

# Like Puma, the program then refuses to start if its path answers.
make_jealous() {
	sed -i '/^s = socket/i assert socket.socket(socket.AF_UNIX).connect_ex(path) != 0' app.py
}

@test "an app can be renamed, whether its socket is inside the release or not" {
	local path

	make_jealous
	for path in "$SOCKET" "$T/current/$SOCKET" "$T/shared.sock"; do
		rm -rf releases
		configure "python3 app.py $path"
		deploy_release 1
		sed -i 's/app:web/app:site/' brood.conf
		deploy_release 2 site
		[[ $path != */shared.sock ]] || ln -s "$path" "current/$SOCKET"
		answers_with 2
		ctl shutdown
	done
}

@test "an app for each release leaves it to the link which of them answers" {
	local app='[app:r%s]\ncommand = python3 app.py %s\ndirectory = releases/%s\nworkers = 1\n'

	make_jealous
	# shellcheck disable=SC2059
	printf "$app" 1 "$SOCKET" 1 > brood.conf
	deploy_release 1 r1
	# shellcheck disable=SC2059
	printf "$app" 2 "$SOCKET" 2 >> brood.conf
	deploy_release 2 r2
	answers_with 2
	link 1
	answers_with 1
	ctl shutdown
}

@test "a new release can add a listen key that names the socket through the link" {
	need node
	configure "node app.js $SOCKET"
	deploy_release 1
	configure "node app.js $SOCKET" "listen = unix:$T/current/$SOCKET"
	deploy_release 2
	answers_with 2
	deploy_release 3
	answers_with 3
	ctl shutdown
}

@test "a program that binds the path can replace Node.js workers, which get it back if that fails" {
	need node
	make_jealous
	configure "node app.js $SOCKET" 'stop_timeout = 2s'
	deploy_release 1
	configure "python3 app.py $SOCKET"
	make_release bad
	link bad
	run -1 ctl deploy
	retry_until 20 answers_with 1
	deploy_release 2
	answers_with 2
	ctl shutdown
}

# The master reads the move of the link before it answers a later request.
@test "an empty release stays empty, so that it can be cloned into after the link has moved" {
	configure "python3 app.py $SOCKET"
	deploy_release 1
	mkdir releases/2
	link 2
	ctl status
	[ -z "$(ls -A releases/2)" ]
	make_release 2
	ctl deploy
	retry_until 60 left_all
	answers_with 2
	ctl shutdown
}

@test "a stop-first program that refuses an existing file keeps its socket through a deploy and a rollback" {
	sed -i '1i import os, sys; assert not os.path.exists(sys.argv[1])' app.py
	configure "python3 app.py $SOCKET" 'handover = after' 'hold_unix_socket = yes'
	sed -i 's/workers = 2/workers = 1/' brood.conf
	deploy_release 1
	inode=$(socket_inode)
	deploy_release 2
	answers_with 2
	ctl rollback
	retry_until 20 answers_with 1
	[ "$(socket_inode)" = "$inode" ]
	ctl shutdown
}
