/*
 * elsewhere: see the header. A word is an alias in verb.c where a verb does the same with the same
 * arguments; the others are here.
 */
#include "brood/elsewhere.h"

#include <stddef.h>
#include <string.h>

const char *
elsewhere_answer(const char *word)
{
	static const char flush[] = "a log file is put aside when it is full (log_rotate), and "
	                            "`truncate -s 0 FILE` empties one";
	static const char apply[] = "`brood apply` makes what runs equal to the file";
	static const char start_or_reload[] =
	    "`brood apply` starts what does not run, and rolls out what changed; the ecosystem "
	    "file becomes a configuration by `brood import pm2 FILE -o brood.conf`";
	static const char delete[] = "`brood delete APP` ends an app and forgets it";
	static const char top[] = "`brood top` shows all apps, live";
	static const struct {
		const char *word, *answer;
	} rows[] = {
	    /* PM2 */
	    {"monit", top},
	    {"dash", top},
	    {"flush", flush},
	    {"info", "`brood describe APP` tells all about an app"},
	    {"jlist", "`brood ls --json` prints the list for programs"},
	    {"prettylist", "`brood ls --json` prints the list for programs"},
	    {"resurrect", "`brood start all` starts all that is stopped, and `brood start --all` "
	                  "what is enabled, as at boot"},
	    {"unstartup", "`brood disable` lets nothing start at boot"},
	    {"cleardump", "`brood delete all` ends and forgets all that was started"},
	    {"dump",
	        "what `brood start` starts is saved by itself, and `brood enable` lets it start at "
	        "boot"},
	    {"reset", "`brood ls` counts restarts since the start of the master"},
	    {"sendSignal", "`brood signal APP SIGNAL` does that"},
	    {"reloadLogs", "`brood reopen` opens the log files again"},
	    {"startOrReload", start_or_reload},
	    {"startOrRestart", start_or_reload},
	    {"startOrGracefulReload", start_or_reload},
	    {"gracefulReload", "`brood reload APP` replaces the workers one by one"},
	    {"deploy", "deploy as before, with `brood reload` where `pm2 reload` stood"},
	    {"id", "`brood ls` lists the names of all apps; there are no numbers"},
	    /* supervisorctl */
	    {"avail", "`brood ls` lists all apps"},
	    {"reread", "`brood apply --dry-run` prints what a changed file would change"},
	    {"update", apply},
	    {"add", apply},
	    {"remove", apply},
	    {"clear", flush},
	    {"fg", "`brood logs -f APP` follows the output"},
	    {"maintail", "`brood events -f` follows what the master does"},
	    /* docker and others */
	    {"up", apply},
	    {"down",
	        "`brood shutdown` ends an instance, `brood delete all` ends and forgets everything"},
	    {"rm", delete},
	    {"rename",
	        "`brood delete APP` ends it, `brood start -a NAME -- COMMAND` starts it by another name"},
	    {"init",
	        "a file of two lines is enough, `[app:shop]` and `command = node shop.js`; see brood.conf(5)"},
	    {"console", "`brood exec APP` starts a shell with the environment of an app"},
	    {"shell", "`brood exec APP` starts a shell with the environment of an app"},
	    {"attach", "`brood logs -f APP` follows the output"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		if (strcmp(rows[i].word, word) == 0)
			return rows[i].answer;
	return NULL;
}

const char *
elsewhere_hint(const char *verb)
{
	static const struct {
		const char *verb, *hint;
	} rows[] = {
	    {"kill", "`brood shutdown --all` ends everything that `brood start` started"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		if (strcmp(rows[i].verb, verb) == 0)
			return rows[i].hint;
	return NULL;
}

const char *
elsewhere_option(const char *option)
{
	static const char port[] =
	    "most programs have a port of their own, which brood finds; -l names another: "
	    "brood start -l 127.0.0.1:3000 -- COMMAND";
	static const char variable[] = "to change a variable, run `brood reload -e NAME=VALUE APP`";
	static const char background[] =
	    "`brood start` runs in the background, `brood run` in this terminal";
	static const struct {
		const char *option, *hint;
	} rows[] = {
	    {"interpreter",
	        "the command begins with the interpreter: brood start -- python3 bot.py"},
	    {"cron-restart", "brood start --set \"restart_at=0 4 * * *\" -- COMMAND"},
	    {"max-memory-restart", "brood start --set max_memory=300M -- COMMAND"},
	    {"update-env", "`brood reload --update-env` takes over the environment of this shell"},
	    {"env", variable},
	    {"e", variable},
	    {"port", port},
	    {"p", port},
	    {"bind", "-l names an address: brood start -l 127.0.0.1:3000 -- COMMAND"},
	    {"b", "-l names an address: brood start -l 127.0.0.1:3000 -- COMMAND"},
	    {"w", "-n sets the number of workers: brood start -n 4 -- COMMAND"},
	    {"d", background},
	    {"daemon", background},
	    {"detach", background},
	    {"v", "`brood --version` prints the version"},
	    {"only", "name the app itself: `brood reload APP`"},
	    {"tail", "-n sets the number of lines: brood logs -n 3"},
	    {"nostream", "`brood logs` follows only with -f"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		if (strcmp(rows[i].option, option) == 0)
			return rows[i].hint;
	return NULL;
}
