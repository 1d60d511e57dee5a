# contrib/recipes/puma, unicorn: servers for Ruby's web applications.

load ../../lib/common
load ../../lib/recipe_server

setup() {
	common_setup
	plain_build_only
	export PORT
}

# It closes idle connections without a word when it leaves.
@test "puma: its own workers serve, and no request fails in a reload" {
	need puma
	prefork_life puma 5
	run ! logged 'killed by SIGTERM'
}

@test "puma: two copies in single mode are reloaded and killed, and no request fails" {
	need puma
	COPIES=2 server_life puma 0 5
	run ! logged 'killed by SIGTERM'
}

@test "unicorn: its own workers serve, and no request fails in a reload" {
	need unicorn
	prefork_life unicorn
}

@test "unicorn: two copies are reloaded and killed, and no request fails" {
	need unicorn
	COPIES=2 server_life unicorn 1
}

@test "rails: the configuration is valid, and draws no warning" {
	cp -R "$TESTS_DIR/../contrib/recipes/rails" project
	chmod -R u+w project
	mkdir bin
	ln -s /bin/true bin/bundle
	ln -s app project/current
	install -m 600 /dev/null project/production.env
	PATH=$PWD/bin:$PATH
	cd project
	run -0 brood check
	[[ $output != *warn* ]]
}
