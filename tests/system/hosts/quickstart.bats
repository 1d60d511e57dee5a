# contrib/quickstart fails early with the remedy, and sums up the skipped tests. A copy of it runs against
# stubs, so nothing is installed or compiled.

load ../../lib/common

setup() {
	common_setup
	unset CI QUICKSTART_JQ QUICKSTART_RESTRICTED QUICKSTART_TESTS MAKEFLAGS MAKELEVEL
	install -D "$top_srcdir/contrib/quickstart" tree/contrib/quickstart
	mkdir bin
	PATH=$T/bin:$PATH
	stub id 'echo 0'
	stub dpkg-query true
	stub apt-cache true
	stub micromamba false
	stub apt-get "echo \"\$*\" | tee -a $T/apt-calls"
}

# stub PROGRAM SCRIPT
stub() {
	printf '#!/bin/sh\n%s\n' "$2" > "bin/$1"
	chmod +x "bin/$1"
}

# suite_skips REASON...: sets up a build in which one test passes, and one is skipped for each reason.
suite_skips() {
	mkdir -p tree/build/tests
	install bin/apt-cache tree/configure
	touch tree/Makefile.in
	printf 'all build-tests:\nlist-results: ; @echo tests/a.trs\ncheck-only: ; cp results tests/a.trs\n' \
		> tree/build/Makefile
	printf ':test-result: %s\n' PASS "${@/#/SKIP }" > tree/build/results
	printf 'SKIP: tests/a 1 some test # SKIP %s\n' "$@" > tree/build/tests/a.log
}

@test "a path that configure would refuse fails before anything is installed" {
	for dir in 'my projects' 'R&D' "it's"; do
		cp -r tree "$dir"
		run -1 "$dir/contrib/quickstart" install "$T/prefix"
		[[ $output == *"$dir"*"Move this directory"* ]]
	done
	[ ! -e apt-calls ]
}

@test "an old Node.js is refused before anything is installed" {
	stub node 'echo v24.1.0'
	run -1 tree/contrib/quickstart check
	[[ $output == *"Node.js 26"*v24.1.0* ]]
	[ ! -e apt-calls ]
}

@test "it works when it is given to sh, and says so if bash is missing" {
	local shell

	suite_skips "unavailable: root"
	for shell in sh 'bash --posix'; do
		# shellcheck disable=SC2086 # several words
		run -0 $shell tree/contrib/quickstart check
		[[ $output == *"1 passed"* ]]
	done
	! sh -c '[ -n "$BASH_VERSION" ]' || return 0
	run -1 env PATH="$T/bin" /bin/sh tree/contrib/quickstart check
	[[ $output == *"needs bash"* ]]
}

@test "a missing find is installed, and a user who cannot install it gets the command" {
	local tool command

	rm bin/apt-get
	for tool in dirname grep ln mkdir node nproc realpath sleep tail uname; do
		ln -s "$(command -v $tool)" bin/
	done
	stub rpm '[ "$3" != findutils ] || command -v find'
	stub dnf "[ \"\$*\" = 'install -y findutils' ] && ln -s $(command -v find) $T/bin/"
	for command in "install $T/prefix" run check; do
		# shellcheck disable=SC2086 # several words
		run -1 env PATH="$T/bin" tree/contrib/quickstart $command
		[[ $output == *"==> autoreconf"* ]]
		rm bin/find
	done
	stub id 'echo 1000'
	run -1 env PATH="$T/bin" tree/contrib/quickstart install "$T/prefix"
	[[ ${lines[-1]} == "  dnf install -y findutils" && $output != *apk* ]]
}

@test "a tool that is not GNU's is replaced, or else its package is named" {
	for tool in realpath:coreutils find:findutils grep:grep; do
		stub "${tool%:*}" 'exit 1'
		run -1 tree/contrib/quickstart install "$T/prefix"
		rm "bin/${tool%:*}"
		[[ $(< apt-calls) == *" install "*" ${tool#*:}" ]]
		[[ ${lines[-1]} == *"in PATH: ${tool#*:}" ]]
	done
}

@test "a cloud image's user installs packages through sudo, which would ask for a password with -v" {
	stub id 'echo 1000'
	stub sudo '[ "$1" != -v ] && echo "$*" >> sudo-calls && exec "$@"'
	run -1 tree/contrib/quickstart install "$T/prefix"
	grep 'apt-get .* install .* libuv1-dev' sudo-calls
}

@test "without a package of llhttp, the rest is installed and checked, and the demo fails at once" {
	need make
	stub apt-cache 'exit 100'
	suite_skips 'built without llhttp'
	install bin/dpkg-query tree/configure
	install bin/dpkg-query tree/build/config.status
	echo 'configure:1: the demo and libbrood are left out: install llhttp' > tree/build/config.log
	run -1 tree/contrib/quickstart run
	[[ $output == *"the demo needs llhttp"* && $output != *"==> make"* ]]
	grep 'install .* libuv1-dev' apt-calls
	run -1 grep llhttp apt-calls
	run -0 tree/contrib/quickstart check
	[[ $output == *"Note: the demo and libbrood are left out"* ]]
}

@test "dnf, apk and pacman install what they have, and the command for the rest is printed" {
	local manager tool

	rm bin/apt-get
	for tool in dirname find grep mkdir nproc realpath sleep tail uname; do
		ln -s "$(command -v $tool)" bin/
	done
	for manager in dnf:libuv-devel apk:libuv-dev pacman:libuv; do
		: > installed
		for tool in rpm "${manager%:*}"; do
			stub "$tool" 'for name; do :; done
				case $* in
				-q* | info* | -T*) grep -qx "$name" installed ;;
				*uthash*) exit 1 ;;
				*) echo "$name" >> installed ;;
				esac'
		done
		run -1 env PATH="$T/bin" tree/contrib/quickstart install "$T/prefix"
		grep -x "${manager#*:}" installed
		[[ ${lines[-1]} == "  ${manager%:*} "*" uthash"* && ${lines[-1]} != *libuv* ]]
		rm "bin/${manager%:*}"
	done
}

@test "skips are counted by reason, and CI allows only missing facilities in a restricted run" {
	need make
	suite_skips 'unavailable: eBPF' 'unavailable: root' 'unavailable: eBPF'
	run -0 tree/contrib/quickstart check
	[[ $output == *" 2 unavailable: eBPF"*" 1 unavailable: root"*"1 passed, 0 failed, 3 skipped"* ]]
	[[ $output != *"some test"* ]]
	CI=true run -1 tree/contrib/quickstart check
	CI=true QUICKSTART_RESTRICTED=yes run -0 tree/contrib/quickstart check
	suite_skips 'unavailable: eBPF' 'no tzdata'
	CI=true QUICKSTART_RESTRICTED=yes run -1 tree/contrib/quickstart check
	[[ $output == *"some test # SKIP no tzdata"* ]]
}

@test "a failed test, a missing result and an empty suite each fail the run" {
	need make
	suite_skips 'unavailable: root'
	for results in 'PASS FAIL' 'PASS ERROR' 'PASS XPASS' SKIP; do
		# shellcheck disable=SC2086 # several words
		printf ':test-result: %s\n' $results > tree/build/results
		run -1 tree/contrib/quickstart check
		[[ $output == *@('1 passed, 1 failed'|'0 passed')* ]]
	done
	suite_skips 'unavailable: root'
	sed -i 's,@echo tests/a.trs,&; echo tests/b.trs,' tree/build/Makefile
	run -1 tree/contrib/quickstart check
	[[ $output == *'1 of 2 test programs left no result'* ]]
}

@test "the faster compiler flags yield to the user's, and stay out of the Debian package" {
	need make
	unset CFLAGS UNIT_TEST_FLAGS
	suite_skips 'unavailable: root'
	stub dpkg-buildpackage "echo \"\${CFLAGS-unset}|\${UNIT_TEST_FLAGS-unset}\" > $T/flags"
	install bin/dpkg-buildpackage tree/configure
	tree/contrib/quickstart check
	[[ $(< flags) == '-O2 -g1'*'|-O0'* ]]
	rm tree/build/.quickstart-args
	CFLAGS='-O3 -g' tree/contrib/quickstart check
	[ "$(< flags)" = '-O3 -g|unset' ]

	mkdir tree/contrib/debian tree/src
	touch tree/NEWS tree/configure.ac tree/src/build-commit
	tree/contrib/quickstart package
	[[ $(< flags) == 'unset|'* ]]
}

# tests_get_jq VERSION
tests_get_jq() {
	tree/contrib/quickstart check
	[ "$(< tree/build/jq-version)" = "$1" ]
}

@test "the tests get a faster jq if micromamba can fetch one, and otherwise the system's" {
	need make
	suite_skips 'unavailable: root'
	sed -i '/^check-only/s/$/; jq --version > jq-version/' tree/build/Makefile
	stub jq 'echo jq-1.6'
	tests_get_jq jq-1.6
	stub fetched 'echo jq-1.8.2'
	stub micromamba "install -D $T/bin/fetched \"\$5/bin/jq\""
	tests_get_jq jq-1.8.2
	PATH=$T/tree/build/tools/bin:$PATH tests_get_jq jq-1.8.2
	QUICKSTART_JQ=jq tests_get_jq jq-1.6
	stub jq 'echo jq-1.7'
	tests_get_jq jq-1.7
}

# compiler NAME VERSION: a stand-in that claims to be that version of gcc or clang, in the directory bin or $INTO
compiler() {
	local macros="-D__GNUC__=$2"

	[[ $1 != clang* ]] || macros="-D__GNUC__=4 -D__clang_major__=$2"
	stub "$1" "PATH='${PATH#*:}' exec $REAL_CC -undef -U__GNUC__ -U__clang_major__ $macros \"\$@\""
	[ -z "${INTO:-}" ] || mv "bin/$1" "$INTO"
}

# Leaves only stand-ins in bin. The package manager can install what is in the directory "available".
set_up_old_system() {
	local tool

	REAL_CC=${CC:-cc}
	unset CC
	for tool in cat cp dirname env find grep mkdir nproc realpath sed sleep tail uname; do
		ln -s "$(command -v $tool)" bin/
	done
	mkdir available
	touch tree/Makefile.in
	stub configure "echo \"\${CC-default}\" > $T/compiler; exit 1"
	mv bin/configure tree
	stub apt-cache "[ \"\$2\" != clang-22 ] || [ -e $T/available/clang-22 ]"
	stub apt-get "echo \"\$*\" >> $T/apt-calls; case \$* in *install*clang-22) cp $T/available/clang-22 $T/bin ;; esac"
	compiler gcc 12
	compiler clang 14
}

# try_to_run [VARIABLE=VALUE...]: stops in configure at the latest
try_to_run() {
	rm -f compiler
	run -1 env PATH="$T/bin" "$@" tree/contrib/quickstart run
}

@test "a compiler that is too old gives way to gcc-16 or clang-22, unless the user has named it" {
	set_up_old_system
	compiler clang-22 22
	try_to_run
	[[ $(< compiler) == clang-22 && $output == *"uses clang-22"* ]]
	compiler gcc-16 16
	try_to_run
	[ "$(< compiler)" = gcc-16 ]
	try_to_run CC=gcc
	[ "$(< compiler)" = gcc ]
	compiler gcc 17
	try_to_run
	[ "$(< compiler)" = default ]
	run -1 grep clang apt-calls
	grep -F -- "$(grep -o '#if __GNUC__.*' "$top_srcdir/m4/brood.m4")'" tree/contrib/quickstart
}

@test "without a recent compiler, clang-22 is installed, and a user who cannot install it gets the command" {
	set_up_old_system
	INTO=available compiler clang-22 22
	try_to_run
	[ "$(< compiler)" = clang-22 ]
	[ "$(grep -c update apt-calls)" = 1 ]

	rm bin/{clang-22,apt-get}
	stub rpm true
	for row in 'dnf install -y /usr/bin/clang-22' 'apk add --no-cache clang22'; do
		stub "${row%% *}" "[ \"\$*\" != '${row#* }' ] || cp $T/available/clang-22 $T/bin"
		stub id 'echo 1000'
		try_to_run
		[[ $output == *"as root"*"  $row"* && ! -e compiler ]]
		stub id 'echo 0'
		try_to_run
		[ "$(< compiler)" = clang-22 ]
		rm bin/clang-22 "bin/${row%% *}"
	done
}

@test "if the distribution has no recent compiler, the advice names none of its packages" {
	set_up_old_system
	try_to_run
	[[ $output == *"micromamba create "* && $output != *apt-get* && ! -e compiler ]]
	[[ ${lines[-1]} == '  CC="'*'" tree/contrib/quickstart run' ]]
	run -1 grep clang apt-calls
}
