# releases.bash: a project with a "current" link, through a failed deploy, a reboot and a rollback.
# shellcheck shell=bash

shop=/srv/shop

# add_release N: adds a release that works, and points the link at it.
add_release() {
	mkdir -p "$shop/releases/$1"
	cp /srv/web.py "$shop/releases/$1/"
	ln -sfn "releases/$1" $shop/current
}

# shop_runs N: the process that answers was started in that release, and status agrees.
shop_runs() {
	[ "$(readlink "/proc/$(get 8084)/cwd")" = "$shop/releases/$1" ]
	brood -i shop status --json | json_holds --arg release "$shop/releases/$1" '.apps[0].release == $release'
}

deploy_fails() {
	local code=0

	add_release 1
	cd $shop || return
	cat > brood.conf <<- 'END'
		[master]
		name = shop

		[app:shop]
		command = python3 web.py 8084
		directory = current
		workers = 1
	END
	brood deploy
	brood enable shop
	add_release 2
	brood deploy
	add_release 3
	echo 'raise SystemExit("release 3 is broken")' > current/web.py
	brood deploy || code=$?
	[ $code = 1 ]
	shop_runs 2
}

served_release_is_back() {
	serves 8084
	retry brood -i shop status
	shop_runs 2
	[ "$(readlink $shop/current)" = releases/3 ]
	brood -i shop status --json | json_holds --arg release $shop/releases/3 '.apps[0].rejected_release == $release'
}

# While the link leads to the refused release, there is nothing to undo.
rolls_back_after_reboot() {
	cd $shop || return
	fails brood rollback
	ln -sfn releases/2 current
	brood rollback
	shop_runs 1
	brood -i shop delete
}

# unit_runs N: the same as shop_runs, for the template unit.
unit_runs() {
	[ "$(readlink "/proc/$(get 8085)/cwd")" = "$shop/releases/$1" ]
}

unit_reload_fails() {
	printf '%s\n' '[app:store]' 'command = python3 web.py 8085' "directory = $shop/current" 'workers = 1' \
		> /etc/brood/store.conf
	ln -sfn releases/1 $shop/current
	systemctl enable --now broodd@store
	ln -sfn releases/2 $shop/current
	systemctl reload broodd@store
	ln -sfn releases/3 $shop/current
	fails systemctl reload broodd@store
	unit_runs 2
}

unit_rolls_back_after_reboot() {
	serves 8085
	retry systemctl is-active broodd@store
	unit_runs 2
	ln -sfn releases/2 $shop/current
	brood -i store rollback
	unit_runs 1
	systemctl disable --now broodd@store
}
