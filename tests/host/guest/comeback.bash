# comeback.bash: two sites that need Redis, through a reboot after which Redis is two minutes late.
# shellcheck shell=bash

# cache_conf NAME PORT
cache_conf() {
	printf '%s\n' "[app:$1]" "command = sh -c 'redis-cli ping && exec python3 /srv/web.py $2'" \
		'directory = /run' 'workers = 1'
}

sites_need_redis() {
	printf '%s\n' '[Service]' 'Type=notify' 'ExecStart=redis-server --bind 127.0.0.1 --supervised systemd' \
		> /etc/systemd/system/late-redis.service
	printf '%s\n' '[Timer]' 'OnActiveSec=2min' 'AccuracySec=1s' '[Install]' 'WantedBy=multi-user.target' \
		> /etc/systemd/system/late-redis.timer
	systemctl enable late-redis.timer
	systemctl start late-redis.service
	mkdir -p /srv/cart
	cd /srv/cart || return
	cache_conf cart 8086 > cart.conf
	brood deploy cart.conf
	brood enable cart
	cache_conf wiki 8087 > /etc/brood/wiki.conf
	systemctl enable --now broodd@wiki
	serves 8086
	serves 8087
}

# comes_up PORT: within the two minutes, the longest restart delay, and a margin.
comes_up() {
	local end=$((SECONDS + 300))

	until get "$1"; do
		[ $SECONDS -lt $end ]
		sleep 5
	done
	echo "# serving $(cut -d . -f 1 /proc/uptime) s after the boot"
}

enabled_site_comes_up() {
	comes_up 8086
	brood -i cart status --json | json_holds '.apps[0].slots[0].restarts > 0'
	brood -i cart delete
}

unit_site_comes_up() {
	comes_up 8087
	grep 'Connection refused' <(journalctl --no-pager -b -u broodd@wiki)
	systemctl disable --now broodd@wiki late-redis.timer
	systemctl stop late-redis.service
}
