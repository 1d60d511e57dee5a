# Under an installed brood, real commands do what they do in a shell. Most of them are links, or
# scripts that depend on their own name or place.

load ../../lib/common
load ../../lib/recipe_node
load ../../lib/differential

# Installs Yarn, pnpm and semver beside brood, as `npm install -g` would.
setup_file() {
	local tool

	stage_brood
	# pnpm's install script puts its native program in place.
	PACKAGES_IN=tests/system node_packages tools --ignore-scripts=false
	[ -f "$NPM/tools/done" ] || return 0
	cp -R "$NPM/tools/node_modules" "$STAGE/lib"
	chmod -R go+rX "$STAGE"
	for tool in yarn pnpm semver; do
		ln -s "../lib/node_modules/.bin/$tool" "$STAGE/bin"
	done
}

node_project() {
	need_packages tools
	mkdir -p node_modules/.bin
	cp -R "$STAGE/lib/observer" node_modules
	ln -s ../observer/observer.cjs node_modules/.bin/serve
	echo "{\"name\": \"shop\", \"version\": \"1.0.0\", \"scripts\": {\"start\": \"serve seen $PORT\"}}" > package.json
}

in_every_way() {
	local way

	for way in direct shell script procfile; do
		same_server $way "$1"
	done
}

# Runs each line as a job, and then all of them behind a shell, before a server.
same_tools() {
	local line all=

	for line; do
		same_job "$line"
		all+="$line; echo \$?; "
	done
	for line in shell script procfile; do
		same_server $line "$all exec $OBSERVER"
	done
}

@test "root, /usr/local: npm and npx" {
	install_for root
	node_project
	in_every_way 'npm start'
	same_server direct "npx --no-install serve seen $PORT"
}

@test "user, ~/.local: Yarn, pnpm and a tool in node_modules/.bin" {
	install_for user
	node_project
	INSIDE+=("TMPDIR=$HOME") # Yarn does not remove its temporary directories
	same_server direct 'yarn start'
	same_server shell 'yarn start'
	same_server direct 'pnpm start'
	same_server procfile 'pnpm start'
	in_every_way "node_modules/.bin/serve seen $PORT"
}

@test "root, /usr/local: programs that start another" {
	local line

	install_for root
	need bundle busybox git make perl python3 ruby zsh
	touch Gemfile
	inside bundle install --local
	ln -s "$(command -v busybox)" ash
	printf 'serve:\n\t@./observer seen %s\n' "$PORT" > Makefile
	same_server procfile "bundle exec $OBSERVER"
	for line in 'bundle exec' "./ash -c 'exec \"\$@\"' ash" "bash -c '\"\$@\"; exit' bash" \
		"zsh -c '\"\$@\"' zsh" 'env A=b' 'timeout 1h' "perl -e 'exec @ARGV'" "ruby -e 'exec(*ARGV)'" \
		"python3 -c 'import os, sys; os.execv(sys.argv[1], sys.argv[1:])'" \
		"git -c 'alias.run=!env' run"; do
		same_server direct "$line $OBSERVER"
	done
	same_server direct 'make serve'
}

@test "root, /usr/local: Debian's links and wrappers" {
	install_for root
	need awk java pg_dump pg_isready php psql xzcat
	echo text | xz > text.xz
	same_tools 'java -version' "pg_isready -h $PWD" "pg_dump -h $PWD shop" 'psql --version' \
		'xzcat text.xz' "awk 'BEGIN { print ARGV[0]; exit 4 }'" "php -r 'echo PHP_BINARY, PHP_EOL;'"
}

@test "user, ~/.local: a virtual environment, a busybox applet and a global Node.js tool" {
	install_for user
	need busybox python3
	need_packages tools
	inside python3 -m venv venv
	ln -s "$(command -v busybox)" basename
	same_tools 'venv/bin/pip --version' "venv/bin/python -c 'import sys; print(sys.prefix)'" \
		'./basename /usr/bin' 'semver -i 1.2.3'
}
