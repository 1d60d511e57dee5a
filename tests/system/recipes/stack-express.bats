# contrib/recipes/express-knex, from its first deploy to a reboot. lib/stack.bash has the steps.

load ../../lib/common
load ../../lib/recipe_node
load ../../lib/stack

# shellcheck disable=SC2034 # for lib/stack.bash
WEB_WORKERS=2 STEP=migrate TABLE=notes MIGRATED="migrate | Batch 2 run: 1 migrations"

setup_file() {
	node_packages express-knex/app
}

setup() {
	common_setup
	need_packages express-knex/app
	# The ordinary user may be unable to read the build tree.
	cp -R "$NPM/express-knex/app/node_modules" "$T/node_modules"
	# shellcheck disable=SC2034 # for lib/stack.bash
	BUILD="cp -al $T/node_modules ."
	stack_open express-knex
}

teardown() {
	stack_close
	common_teardown
}

install_release() {
	cp -al "$T/node_modules" .
}

add_title() {
	cat > migrations/002_title.js <<- END
		exports.up = (knex) => knex.schema.alterTable('notes', (table) => table.text('title'));
		exports.down = (knex) => knex.schema.alterTable('notes', (table) => table.dropColumn('title'));
	END
	sed -i "s/insert({ text/insert({ title: 'new', text/" web.js
}

add_bad_migration() {
	echo "exports.up = exports.down = (knex) => knex.raw('$BAD_SQL');" > migrations/003_bad.js
}

add_uploads() {
	sed -i "/await queue.add/i require('fs').writeFileSync('uploads/' + id, req.body.text + '\\\\n');" web.js
}

@test "Express loses no request, upload or row while it adopts built releases, deploys and rolls back" {
	stack_adopts_releases
}

@test "Express, knex and BullMQ lose no request and no data in deploys, a rollback and a late boot" {
	stack_lives
	has_logged 'migration directory is corrupt'
}
