# contrib/quickstart fails early with the remedy, and sums up the skipped tests. A copy of it runs against
# stubs, so nothing is installed or compiled.

load ../lib/common

setup() {
	common_setup
	unset CI QUICKSTART_RESTRICTED QUICKSTART_TESTS MAKEFLAGS MAKELEVEL
	install -D "$top_srcdir/contrib/quickstart" tree/contrib/quickstart
	mkdir bin
	PATH=$T/bin:$PATH
	stub id 'echo 0'
	stub dpkg-query true
	stub apt-cache true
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
	printf 'all:\nlist-results: ; @echo tests/a.trs\ncheck: ; cp results tests/a.trs\n' > tree/build/Makefile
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

@test "without a GNU tool, install names the Alpine packages" {
	for tool in realpath find grep; do
		stub $tool 'exit 1'
		run -1 tree/contrib/quickstart install "$T/prefix"
		[[ $output == *"apk add bash coreutils findutils grep"* ]]
		rm bin/$tool
	done
	[ ! -e tree/build ]
}

@test "without a package of llhttp, it names the alternatives and installs nothing" {
	stub apt-cache 'exit 100'
	run -1 tree/contrib/quickstart install "$T/prefix"
	[[ $output == *--with-llhttp*"portable archive"* ]]
	run -1 grep install apt-calls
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
