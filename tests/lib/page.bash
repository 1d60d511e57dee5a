# page.bash: types the commands of a manual page as a reader does, and compares what they print with the
# page. A test file loads it after common.bash.
#
#	follow_page NAME.7	all commands of man/NAME.7, one after the other, in this shell
#	follow_page NAME.md	the same for the "console" blocks of a Markdown file
#
# In the page, a command stands in a literal display behind "$ ", together with the lines of its
# here-document. Below it stands what it prints:
#	- Each of these lines has to appear, in this order. Others may stand between them, since brood
#	  shows progress in lines that a terminal overwrites.
#	- "..." is any text, and any lines where it stands alone.
#	- A number with a unit or with more than one digit, the number of a slot and a time in ms are any
#	  number. A time that ends a line may have any unit. Blanks are any number of blanks.
#	- An error of curl is any error of curl.
#	- "^C" is typed when the lines before it have appeared.
# A command that only looks is repeated for at most 30 s until it prints that. A command below which
# nothing stands has to end with 0. Port 8080 of the page is $PORT here, and 9180 is another free port.

PAGE_COMMANDS=() PAGE_PRINTS=()
PAGE_LOOKS='^(cat|curl|ls) |^brood( (ls|status|logs|why|events|describe)( .*)?)?$'

# page_split: reads a page as it is displayed, and fills PAGE_COMMANDS and PAGE_PRINTS
page_split() {
	local line margin="" end="" n=-1

	PAGE_COMMANDS=() PAGE_PRINTS=()
	while IFS= read -r line; do
		if [ -n "$end" ]; then
			line=${line#"$margin"}
			PAGE_COMMANDS[n]+=$'\n'$line
			[ "$line" != "$end" ] || end=""
		elif [[ $line =~ ^(\ +)\$\ (.+)$ ]]; then
			margin=${BASH_REMATCH[1]} n=$((n + 1))
			PAGE_COMMANDS[n]=${BASH_REMATCH[2]} PAGE_PRINTS[n]=""
			[[ $line =~ \<\<\ \'?([A-Z]+)\'?$ ]] && end=${BASH_REMATCH[1]}
		elif [ -n "$margin" ] && [[ $line == "$margin"* ]]; then
			PAGE_PRINTS[n]+=${line#"$margin"}$'\n'
		elif [ -n "$line" ]; then
			margin="" # text again
		fi
	done
}

# page_patterns: turns lines of the page into extended regular expressions
page_patterns() {
	sed -E -e '/^ *\.\.\.$/d' -e 's/[][\\.*^$+?(){}|]/\\&/g' \
		-e 's/^curl: .*/curl: .*/' -e 's/(\\\.){3}/.*/g' \
		-e 's/[0-9]+ ms/[0-9].*/g' -e 's/[0-9]+\\\.[0-9]s(\\\))?$/[0-9].*/' \
		-e 's/[0-9]([0-9A-Za-z%]|\\\.[0-9])+/[0-9][0-9A-Za-z.%]*/g' \
		-e 's/([a-z])\\\.[0-9]( |:|$)/\1\\.[0-9]\2/g' \
		-e 's/ +/ +/g' -e 's/^/^ */' -e 's/$/ *$/'
}

# page_printed PATTERNS: each of them matches a line of $T/printed, in this order
page_printed() {
	local pattern lines at=0

	mapfile -t lines < "$T/printed"
	while IFS= read -r pattern; do
		until [[ ${lines[at]-} =~ $pattern ]]; do
			at=$((at + 1))
			[ "$at" -lt "${#lines[@]}" ] || return 1
		done
		at=$((at + 1))
	done <<< "$1"
}

page_prints() {
	eval "$1" > "$T/printed" 2>&1 < /dev/null || true
	page_printed "$2"
}

# A program that runs until Ctrl-C.
page_interrupts() {
	local pid

	: > "$T/printed"
	(eval "exec $1") > "$T/printed" 2>&1 < /dev/null 3>&- &
	pid=$!
	PIDS+=("$pid")
	retry_until 30 page_printed "$2" || return 1
	kill -INT "$pid"
	retry_until 30 ended "$pid"
}

page_type() {
	local patterns

	if [ -z "$2" ] || [ "$2" = $'...\n' ]; then
		eval "$1" > "$T/printed" 2>&1 < /dev/null
		return
	fi
	patterns=$(printf '%s' "${2%%^C*}" | page_patterns)
	if [[ $2 == *^C* ]]; then
		page_interrupts "$1" "$patterns"
	elif [[ $1 =~ $PAGE_LOOKS ]]; then
		retry_until 30 page_prints "$1" "$patterns"
	else
		page_prints "$1" "$patterns"
	fi
}

# page_text PAGE: a manual as it is displayed, or the "console" blocks of a Markdown file
page_text() {
	# shellcheck disable=SC2016 # Markdown's backquotes
	case $1 in
	*.md) sed -n '/^```console$/,/^```$/{/^```/!s/^/    /;p}' "$top_srcdir/$1" ;;
	*) "${MANDOC:-mandoc}" -T ascii "$top_srcdir/man/$1" | sed 's/.\x08//g' ;;
	esac
}

follow_page() {
	local i app_port=$PORT status_port

	free_port
	status_port=$PORT PORT=$app_port
	page_split < <(page_text "$@" | sed "s/\b8080\b/$PORT/g; s/\b9180\b/$status_port/g")
	[ "${#PAGE_COMMANDS[@]}" -gt 0 ] || return 1
	for i in "${!PAGE_COMMANDS[@]}"; do
		page_type "${PAGE_COMMANDS[i]}" "${PAGE_PRINTS[i]}" && continue
		printf '%s: $ %s\n--- should print:\n%s--- printed:\n' "$1" "${PAGE_COMMANDS[i]}" \
			"${PAGE_PRINTS[i]}"
		cat "$T/printed"
		return 1
	done
}
