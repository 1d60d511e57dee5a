# containers.bash: brood as process 1 under Docker and Podman. The recipes are those in contrib/container. Since there is
# no network, the base images are imported, and the build stage hands out the package that is under test.
# shellcheck shell=bash

as_user=()

# The example in the README that begins with these words.
readme_says() {
	sed -n -e "/^    $1/,\$!d" -e '/^[^ ]/q' -e 's/^    //p' /root/files/container/README
}

# write_app DIR TEXT
write_app() {
	mkdir -p "$1"
	echo "require('http').createServer((_, response) => response.end('$2')).listen(8080)" > "$1/server.js"
	readme_says '\[http\]' > "$1/brood.conf"
}

engine_builds() {
	"$1" import --change 'CMD ["bash"]' debian.tar docker.io/library/debian:13-slim
	"$1" tag debian:13-slim gcc:16-trixie
	"$1" tag debian:13-slim node:26-trixie-slim
	mkdir -p /brood/contrib /brood/build/packages
	cp -r files/container /brood/contrib/
	cp files/brood.deb /brood/build/packages/brood_0.deb
	printf '#!/bin/sh\n' | install /dev/stdin /brood/contrib/quickstart
	(cd /brood && "$1" build -t brood -f contrib/container/Containerfile .)
	(cd /brood && readme_says 'podman build -t brood-node' | sed "s/^podman/$1/" | sh -e)
	write_app /app 'from the image'
	readme_says 'FROM brood' > /app/Containerfile
	"$1" build -t web -f /app/Containerfile /app
	echo "# $("$1" --version)"
}

# start_container ENGINE ARG...
start_container() {
	engine=("${as_user[@]}" "$1")
	"${engine[@]}" rm -f web || :
	"${engine[@]}" run -d --name web -p 8080:8080 -p 9180:9180 "${@:2}"
	serves 8080
}

# A container that had to be killed would exit with 137.
stop_container() {
	"${engine[@]}" stop -t 60 web
	[ "$("${engine[@]}" wait web)" = 0 ]
}

engine_runs() {
	start_container "$1" brood
	[ "$("${engine[@]}" exec web cat /proc/1/comm)" = broodd ]
	loses_nothing 8080 "${engine[@]}" exec web brood reload
	stop_container
	[ ${#as_user[@]} = 0 ] || return 0
	start_container "$1" web
	serves 9180/readyz
	[ "$(get 8080)" = 'from the image' ]
	loses_nothing 8080 "${engine[@]}" exec web brood reload
	stop_container
}

engine_runs_confined() {
	write_app /mounted 'from the directory'
	start_container "$1" --read-only --user 1234:1234 --volume /mounted:/app web
	[ "$(get 8080)" = 'from the directory' ]
	stop_container
}

has_two_workers() {
	"${engine[@]}" exec web brood ls --json | json_holds '.apps[0].ready == 2'
}

# The image borrows the guest's Python.
engine_intercepts() {
	start_container "$1" --volume /usr:/usr:ro --volume /srv:/srv:ro --workdir /tmp brood \
		brood run -n 2 -- python3 /srv/web.py 8080
	retry has_two_workers
	"${engine[@]}" exec web brood doctor --json |
		json_holds '.checks[] | select(.name == "bind-interception") | .answer == "ok"'
	"${engine[@]}" exec web brood reload
	get 8080
	stop_container
}

runs_without_tmp() {
	start_container podman --read-only --read-only-tmpfs=false brood
	stop_container
}

runs_rootless() {
	podman save -q -o /srv/image brood
	chmod a+r /srv/image
	modprobe tun
	chmod a+rw /dev/net/tun # udev would do this
	loginctl enable-linger deploy
	as_user=(login deploy)
	login deploy podman load -q -i /srv/image
	engine_runs podman
}
