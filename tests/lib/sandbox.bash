# sandbox.bash: shared by the tests of the sandbox.
#
#	need_landlock	skips unless the kernel can enforce sandbox = yes, or fails where CI=true; sets ABI
#	be_ordinary	gives $T to an ordinary user, and runs brood and broodd as that user from now on

need_landlock() {
	ABI=$(python3 -c 'import ctypes; print(ctypes.CDLL(None).syscall(444, None, 0, 1))')
	[ "$ABI" -lt 6 ] || return 0
	[ "${CI:-}" = true ] || skip "needs Landlock ABI 6"
	echo "this test needs Landlock ABI 6, and CI skips nothing" >&2
	return 1
}

be_ordinary() {
	local program build=$top_builddir

	[ "$(id -u)" = 0 ] || return 0
	need setpriv
	open_to_all
	[ "$top_builddir" = "$build" ] || cp "$build"/node-*.cjs "$top_builddir/"
	mkdir -p "$T/ordinary" "$HOME"
	for program in brood broodd; do
		printf '#!/bin/sh\nexec setpriv --reuid 65534 --regid 65534 --clear-groups %s "$@"\n' \
			"$top_builddir/$program" > "$T/ordinary/$program"
		chmod 0755 "$T/ordinary/$program"
	done
	chown -hR 65534:65534 "$T"
	PATH=$T/ordinary:$PATH top_builddir=$build
}
