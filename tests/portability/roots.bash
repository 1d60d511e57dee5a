# tests/portability/roots.bash: systems to try brood in, for the scripts of this directory. They are made
# by debootstrap, need root, and run on Debian or a relative of it.
#
# in_root gives its command mount and process namespaces of its own, so that no mount and no process is
# left, however the script ends. The network is that of the machine.

top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)

die() {
	printf '%s: %s\n' "${0##*/}" "$*" >&2
	exit 1
}

# roots_init RELEASE...: installs debootstrap, systemd-nspawn, and the keys of the releases.
roots_init() {
	local release missing=''

	[ "$(id -u)" = 0 ] || die "needs root"
	eval "$(apt-config shell http_proxy Acquire::http::Proxy)"
	export http_proxy="${http_proxy:-}"
	command -v debootstrap > /dev/null && command -v systemd-nspawn > /dev/null || missing=yes
	for release; do
		[ -r "$(key_of "$release")" ] || missing=yes
	done
	[ -n "$missing" ] || return 0
	apt-get -o DPkg::Lock::Timeout=120 update
	# An older keyring does not know the keys of a newer release yet.
	DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=120 install -y \
		--no-install-recommends debootstrap systemd-container debian-archive-keyring
	for release; do
		[ -r "$(key_of "$release")" ] || die "debian-archive-keyring has no keys of $release"
	done
}

key_of() {
	echo "/usr/share/keyrings/debian-archive-$1-automatic.gpg"
}

# make_root RELEASE DIR [PACKAGE...]: does nothing if DIR exists, which has another name until it is whole.
make_root() {
	local release=$1 root=$2 mirror include=()

	[ ! -d "$root" ] || return 0
	shift 2
	[ $# -eq 0 ] || include=("--include=$(IFS=, && echo "$*")")
	mirror=$("$top/contrib/archive/mirror") || die "no mirror of Debian"
	rm -rf "$root.new"
	mkdir -p "$root.new"
	debootstrap --variant=minbase --keyring="$(key_of "$release")" "${include[@]}" "$release" \
		"$root.new" "$mirror"
	# The root need not survive a crash of the machine.
	echo force-unsafe-io > "$root.new/etc/dpkg/dpkg.cfg.d/unsafe-io"
	mv "$root.new" "$root"
}

# in_root ROOT COMMAND...
in_root() {
	cp -L /etc/resolv.conf /etc/hosts "$1/etc/"
	# Tests make mount namespaces of their own, for which "/" has to be a mount point.
	# shellcheck disable=SC2016 # for the inner shell
	unshare --mount --pid --fork --kill-child sh -e -c '
		mount --rbind "$1" "$1"
		mount -t proc proc "$1/proc"
		mount -t sysfs sysfs "$1/sys"
		mount -t devpts -o ptmxmode=666 devpts "$1/dev/pts"
		exec chroot "$@"' sh "$1" env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
		HOME=/root LC_ALL=C.UTF-8 CI="${CI:-}" http_proxy="${http_proxy:-}" "${@:2}"
}

# install_in ROOT PACKAGE...
install_in() {
	in_root "$1" sh -ec 'apt-get -qq update; DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends "$@"' \
		sh "${@:2}" > /dev/null
}

# add_node ROOT: copies the node of this machine, because Debian's is too old for the tests. The builds of nodejs.org
# need only these two libraries.
add_node() {
	install_in "$1" libatomic1 libstdc++6
	install "$(node -p process.execPath)" "$1/usr/local/bin/node"
	in_root "$1" node --version > /dev/null || die "the node in PATH does not run in $1; use a build from nodejs.org"
}

# contain ROOT [OPTION...] [COMMAND...]: runs a system or a program in a container of systemd-nspawn that has no
# network, and ends it after 15 minutes. The process that this function becomes has one child, systemd-nspawn,
# and that has one child, which is process 1 of the container.
contain() {
	local nspawn=(systemd-nspawn --quiet --private-network --console=pipe --directory="$1")

	export SYSTEMD_NSPAWN_TMPFS_TMP="${SYSTEMD_NSPAWN_TMPFS_TMP:-1}"
	[ ! -d /run/systemd/system ] || exec timeout -k 5 900 "${nspawn[@]}" "${@:2}"
	# Nobody manages control groups here: the container gets a hierarchy of its own to look at.
	# shellcheck disable=SC2016 # for the inner shell
	exec timeout -k 5 900 unshare --mount sh -e -c '
		umount -R -l /sys/fs/cgroup
		mount -t cgroup2 cgroup2 /sys/fs/cgroup
		mkdir -p /sys/fs/cgroup/brood-check
		echo $$ > /sys/fs/cgroup/brood-check/cgroup.procs
		exec "$@"' sh "${nspawn[@]}" --register=no --keep-unit "${@:2}"
}
