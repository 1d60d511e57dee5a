# Files that people save again with other editors mean the same, or the message names the cause.

load ../../lib/common

FILES=$TESTS_DIR/system/saved

setup() {
	common_setup
	need python3
}

# reads FILE: what brood understands, to standard output; what it says, to standard error
reads_conf() { broodd -T -c "$1"; }
# A worker prints its environment.
reads_variables() {
	printf '%s\n' '[master]' 'exit_when = all-exited' "run_dir = $T/run" '[app:x]' 'workers = 1' \
		'command = env' 'restart = never' 'log = pass' "$1 = $2" > "$T/x.conf"
	broodd -c "$T/x.conf" | sed -n '/^STAGE=/,$p'
}
reads_dotenv() { reads_variables dotenv "$1"; }
reads_env_file() { reads_variables env_file "$1"; }
reads_pm2() { brood import pm2 "$1"; }
reads_procfile() { brood import Procfile "$1"; }
reads_supervisord() { brood import supervisord "$1"; }

# cause COPY: a word that a message about this way of saving has
cause() {
	case $1 in
	utf-16* | utf-32 | windows-1252) echo UTF-8 ;;
	cr*) echo 'CR-only line endings\|end with CR' ;;
	no-break-spaces*) echo 'no-break space' ;;
	letter-case) echo 'did you mean\|there are\|expected .master.\|no .program:NAME' ;;
	*) echo 'no message will do' ;;
	esac
}

# Without comments, since those of an import have numbers of lines, and with ordinary blanks: a text may
# have others.
plain() { LC_ALL=C sed '/^#/d; s/\xc2\xa0/ /g'; }

# understood READER FILE: each copy is read as the file itself, or refused or doubted with the cause
understood() {
	local copy name=${2##*/} wrong=0

	mkdir "$T/file"
	python3 "$TESTS_DIR/lib/resave.py" "$2" "$T/copies"
	cp "$2" "$T/file/"
	"$1" "$T/file/$name" > "$T/wanted" 2> "$T/said" || { cat "$T/said"; return 1; }
	for copy in "$T"/copies/*; do
		cp "$copy/$name" "$T/file/"
		"$1" "$T/file/$name" > "$T/is" 2> "$T/said" || true
		cmp -s <(plain < "$T/wanted") <(plain < "$T/is") && continue
		grep -q "$(cause "${copy##*/}")" "$T/said" && continue
		echo "--- $name as ${copy##*/}:"
		head -n 5 "$T/said"
		diff "$T/wanted" "$T/is" | head -n 10
		wrong=1
	done
	return "$wrong"
}

@test "a brood.conf that was saved again" {
	understood reads_conf "$FILES/brood.conf"
}

@test "the sample brood.conf that was saved again" {
	understood reads_conf "$top_srcdir/etc/brood.conf"
}

@test "a .env that was saved again" {
	understood reads_dotenv "$FILES/app.env"
}

@test "an env_file that was saved again" {
	understood reads_env_file "$FILES/plain.env"
}

@test "an ecosystem file that was saved again" {
	understood reads_pm2 "$FILES/ecosystem.json"
}

@test "a Procfile that was saved again" {
	understood reads_procfile "$FILES/Procfile"
}

@test "a supervisord.conf that was saved again" {
	understood reads_supervisord "$FILES/supervisord.conf"
}
