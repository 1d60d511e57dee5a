# The shortest way through everything: a cluster starts, serves, reloads and ends.

load ../../lib/common
@test "a cluster starts, serves and ends" {
	write_conf <<END
[app:web]
command = $top_builddir/brood-hello
workers = 2
listen = 127.0.0.1:$PORT
END
	start_master
	[[ $(get /) == *'"app":"web"'* ]]
	ctl reload
	[ "$(json_of '.apps[0].ready' status)" = 2 ]
	stop_master
	[ "$MASTER_EXIT" = 0 ]
}
@test "teardown ends a master" {
	write_conf <<END
[app:web]
command = $top_builddir/brood-hello
listen = 127.0.0.1:$PORT
END
	start_master
	answers
}
@test "a typo ends with 78" {
	write_conf <<END
[app:web]
comand = x
END
	run ! start_master
	launch_master; wait_master; [ "$MASTER_EXIT" = 78 ]
}

@test "an installation under umask 077 is readable by every user, works where it was moved to, and leaves nothing" {
	need make
	cd "$top_builddir"
	umask 077
	env -u MAKEFLAGS -u MAKELEVEL -u MFLAGS make -s install DESTDIR="$T/root" > "$T/installed"
	[ -n "$(find "$T/root" -name broodd -perm 755)" ]
	run find "$T/root" \( ! -perm -o+r -o -type d ! -perm -o+x \)
	[ "$output" = "" ]
	# The first app has the built-in worker, the second one needs a module.
	printf '%s\n' '[app:hello]' "listen = unix:$T/hello" \
		'[app:binds]' 'command = sleep 600' "listen = 127.0.0.1:$PORT" 'take = bind' > "$T/moved.conf"
	"$(find "$T/root" -name broodd)" -t -c "$T/moved.conf"
	[ "$("$(find "$T/root" -name pm2 -type l)" jlist)" = '[]' ]
	[ -n "$(find "$T/root" -path '*/examples/libbrood/postgres/query.c')" ]
	[ -n "$(find "$T/root" -path '*/examples/libbrood/notes/Makefile')" ]
	# A build without llhttp lacks this program.
	find "$T/root" -name brood-httpd -delete
	printf '%s\n' '[http]' "listen = 127.0.0.2:$PORT" >> "$T/moved.conf"
	run -78 "$(find "$T/root" -name broodd)" -c "$T/moved.conf"
	[[ $output == *"[http]: brood-httpd was not found"*llhttp* ]]
	env -u MAKEFLAGS -u MAKELEVEL -u MFLAGS make -s uninstall DESTDIR="$T/root" > "$T/uninstalled"
	run find "$T/root" ! -type d -o -name brood -empty
	[ "$output" = "" ]
}
