# built-source: which link a shared source file gets, and what a clone may keep from builds and tools.

load ../../lib/common
load ../../lib/built

# share_settings [LINE...]: shares a file that uses its own path
share_settings() {
	echo settings.py > .gitignore
	echo 'BASE = __file__' > settings.py
	project '[releases]' 'shared = settings.py' "$@"
}

@test "only a source file that uses its own path gets a hard link" {
	echo 'KEY = "important"' | tee plain.py > plain.js
	echo 'require("dotenv")' > config.js
	share_settings 'shared = plain.py plain.js config.js'
	deploy_version amber
	[ "$(find "$STORE/current/" -type l -printf '%f\n' | sort | xargs)" = "plain.js plain.py" ]
	[ config.js -ef "$STORE/current/config.js" ]
}

@test "a symbolic link to a source file stays through a reload, a deploy and a rollback, until it is replaced" {
	share_settings
	deploy_version amber
	ln -sf "$PWD/settings.py" "$STORE/current"
	brood reload
	deploy_version birch
	brood rollback
	[ -L "$STORE/releases/1/settings.py" ]
	[ -L "$STORE/releases/2/settings.py" ]
	rm "$STORE/current/settings.py"
	ln settings.py "$STORE/current"
	deploy_version cedar
	[ ! -L "$STORE/current/settings.py" ]
}

@test "a restored backup wins over an edit in place, but not over a file that an app has saved" {
	share_settings
	deploy_version amber
	cp -p settings.py "$T/backup"
	touch -d yesterday "$T/backup"
	echo typo > settings.py
	deploy_version birch
	echo another typo > settings.py
	mv "$T/backup" settings.py
	brood reload
	[ ! -L "$STORE/current/settings.py" ]
	[ settings.py -ef "$STORE/current/settings.py" ]
	brood rollback
	[ settings.py -ef "$STORE/current/settings.py" ]

	sed -i s/BASE/SAVED/ "$STORE/current/settings.py"
	version cedar
	run -1 brood deploy
	[[ $output == *"would be left behind: settings.py"* ]]
}

@test "a build that changes every file leaves a shared source file as it was, unless it names that file" {
	share_settings 'build = chmod -R a+rX . && find . -name "*.py" -type f -exec sed -i s/BASE/X/ {} +'
	chmod 600 settings.py
	deploy_version amber
	[ settings.py -ef "$STORE/current/settings.py" ]
	[ "$(stat -c %a settings.py) $(cat settings.py)" = "600 BASE = __file__" ]
	project '[releases]' 'shared = settings.py' 'build = chmod -R a+rX . && false'
	run -1 brood deploy
	[ "$(stat -c %a settings.py)" = 600 ]
	project '[releases]' 'shared = settings.py' 'build = chmod 640 settings.py'
	deploy_version birch
	[ "$(stat -c %a settings.py)" = 640 ]
}

@test "tagged caches and the leftovers of old builds block no deploy, but a late script does" {
	printf '%s\n' '*.js' '*_cache' > .gitignore
	touch a.js
	project '[releases]' 'build = touch a.js'
	deploy_version amber
	mkdir .ruff_cache
	touch .ruff_cache/{CACHEDIR.TAG,entry}
	project '[releases]' 'build = touch b.js'
	deploy_version birch
	touch config.js
	run -1 brood deploy
	[[ $output == *'`shared = config.js`'* ]]
}
