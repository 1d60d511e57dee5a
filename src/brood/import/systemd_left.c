/*
 * systemd_left: accounts for every key that was not converted. The tables below declare it irrelevant, with the reason,
 * or give the text of its note. A key that they do not list gets a general note, so none is dropped silently.
 */
#include <string.h>

#include "brood/import/systemd.h"

enum kind {
	KIND_NOTHING, /* irrelevant, for the reason in text */
	KIND_SANDBOX,
	KIND_GROUP, /* of the control group */
	KIND_LIMIT,
	KIND_SCHEDULING,
	KIND_OWN, /* has a remedy of its own */
	KIND_MAX
};

struct row {
	enum kind kind;
	/* Separated by spaces. KEY* is a prefix, and KEY=VALUE means only that value. */
	const char *keys;
	const char *text, *remedy;
};

static const struct row service_rows[] = {
    {KIND_NOTHING,
        " Type=simple Type=exec Type=idle KillMode=mixed ExitType=main SendSIGKILL=yes "
        "StandardInput=null StandardOutput=inherit StandardError=inherit StandardError=journal "
        "MemoryMax=infinity MemoryLimit=infinity RuntimeMaxSec=infinity WatchdogSec=0 "
        "TimeoutStartSec=0 TimeoutStartSec=infinity DynamicUser=no DynamicUser=false ",
        "this is what brood does anyway", NULL},
    {KIND_NOTHING, " PIDFile BusName GuessMainPID NotifyAccess ",
        "brood knows the process that it started, and accepts its notifications", NULL},
    {KIND_NOTHING, " PermissionsStartOnly ", "there is no ExecStartPre= that it applies to", NULL},
    {KIND_NOTHING, " RemainAfterExit ", "brood shows a job that has succeeded as done", NULL},
    {KIND_NOTHING, " SyslogIdentifier SyslogLevelPrefix ",
        "lines are labeled with the app's name, and brood detects their level", NULL},
    {KIND_NOTHING,
        " CPUAccounting MemoryAccounting IOAccounting TasksAccounting BlockIOAccounting "
        "IPAccounting ",
        "it only collects statistics for systemctl", NULL},
    {KIND_NOTHING, " LogRateLimit* ", "brood does not rate-limit output", NULL},
    {KIND_OWN, " UnsetEnvironment ", "these variables are not removed",
        "delete them from [env:NAME] and from the environment file"},
    {KIND_SANDBOX,
        " Protect* Private* Restrict* ReadWritePaths ReadOnlyPaths InaccessiblePaths ExecPaths "
        "NoExecPaths ReadWriteDirectories ReadOnlyDirectories InaccessibleDirectories "
        "TemporaryFileSystem BindPaths BindReadOnlyPaths RootDirectory* RootImage* RootHash* "
        "RootVerity MountAPIVFS MountImages MountFlags ExtensionImages ExtensionDirectories "
        "RemoveIPC KeyringMode ProcSubset LockPersonality MemoryDenyWriteExecute SystemCall* SecureBits "
        "CapabilityBoundingSet Capabilities SELinuxContext AppArmorProfile SmackProcessLabel "
        "NetworkNamespacePath IPCNamespacePath IPAddress* SocketBind* DeviceAllow DevicePolicy ",
        "brood has no sandbox for a program",
        "leave a program that needs one to systemd, or set the same for brood.service, where "
        "it holds for all apps"},
    {KIND_GROUP,
        " CPUQuota* CPUWeight CPUShares TasksMax MemoryHigh MemoryMin MemoryLow MemorySwapMax "
        "MemoryZSwapMax IOWeight IODeviceWeight IORead* IOWrite* BlockIO* AllowedCPUs "
        "AllowedMemoryNodes ManagedOOM* DefaultMemory* StartupCPUWeight StartupIOWeight Slice ",
        "brood sets no such limits for an app",
        "max_memory replaces a worker that grows, and cpu_affinity bounds its CPUs; or set the "
        "limits for brood.service, where they hold for all apps together"},
    {KIND_LIMIT,
        " LimitCPU LimitFSIZE LimitDATA LimitSTACK LimitRSS LimitAS LimitNPROC LimitMEMLOCK "
        "LimitLOCKS LimitSIGPENDING LimitMSGQUEUE LimitNICE LimitRTPRIO LimitRTTIME ",
        "brood sets only the limits of open files and of core files",
        "put `prlimit` with these limits in front of the command"},
    {KIND_SCHEDULING, " CPUScheduling* IOScheduling* NUMAPolicy NUMAMask ",
        "brood sets only nice and cpu_affinity",
        "put `chrt`, `ionice` or `numactl` in front of the command"},
    {KIND_OWN, " AmbientCapabilities ", "brood gives a program no capabilities",
        "for a port below 1024 write listen = *:PORT, which brood opens as root; for others use "
        "setcap(8) on the program"},
    {KIND_OWN, " SupplementaryGroups ", "the program has the groups of its user",
        "add the user to them with `usermod -a -G GROUP USER`"},
    {KIND_OWN, " ExecStartPost ", "brood runs no command after a start",
        "a section [hook:NAME] with on = rollout-done starts one after each reload"},
    {KIND_OWN, " ExecStopPost ", "brood runs no command after a stop",
        "a section [hook:NAME] with on = died starts one when a worker dies"},
    {KIND_OWN, " ExecCondition ", "brood checks no condition before a start",
        "put the check into a script that then executes the program"},
    {KIND_OWN, " RestartForceExitStatus ", "brood has no exit codes that always restart",
        "write restart = always, and the others into no_restart_codes"},
    {KIND_OWN, " SendSIGHUP ", "brood sends only stop_signal", "let the program end by that"},
    {KIND_OWN, " PAMName ", "brood opens no session of PAM",
        "leave a program that needs one to systemd"},
    {KIND_OWN, " LoadCredential* SetCredential* ImportCredential ",
        "brood hands out no credentials",
        "let the program read a file that only its user may read, or write env_file = FILE"},
    {KIND_OWN, " StandardInput* ", "the standard input of a program is empty",
        "write stdin = open if it must not end, or let a script feed the program"},
    {KIND_OWN, " ExecSearchPath ", "brood looks for programs in PATH",
        "write the path of the program, or set PATH in [env:NAME]"},
    {KIND_OWN, " RuntimeRandomizedExtraSec ", "max_lifetime has a random part of a tenth",
        "nothing has to be done"},
    {KIND_OWN, " LogLevelMax LogExtraFields LogNamespace LogFilterPatterns ",
        "brood does not sort the output by these", "`brood logs --level` shows only some lines"},
};

static const struct row unit_rows[] = {
    {KIND_NOTHING, " Description Documentation SourcePath ", "it only describes the unit", NULL},
    {KIND_NOTHING,
        " DefaultDependencies CollectMode RefuseManualStart RefuseManualStop OnFailureJobMode "
        "OnSuccessJobMode AllowIsolate IgnoreOnIsolate StopWhenUnneeded SurviveFinalKillSignal "
        "Conflicts=shutdown.target ",
        "it only tells systemd how to manage the unit", NULL},
    {KIND_OWN, " OnFailure OnSuccess ", "brood starts no other unit then",
        "a section [hook:NAME] with on = died failed starts a program, for a mail or an alert"},
    {KIND_OWN,
        " PartOf PropagatesReloadTo ReloadPropagatedFrom PropagatesStopTo Upholds Requisite ",
        "a restart of one app does not touch others",
        "`brood restart` takes several names, and \"all\""},
    {KIND_OWN, " Conflicts ", "brood does not stop an app for another one",
        "`brood stop NAME` does it by hand"},
    {KIND_OWN, " Condition* Assert* ", "brood checks no conditions",
        "leave the app out where they do not hold, or write autostart = no"},
    {KIND_OWN, " RequiresMountsFor WantsMountsFor ", "brood does not wait for mounts",
        "write the same with `systemctl edit brood`, after `brood enable`"},
    {KIND_OWN, " StartLimitAction FailureAction SuccessAction JobTimeout* RebootArgument ",
        "brood does nothing to the machine",
        "a section [hook:NAME] with on = failed starts a program"},
};

/* [Socket] and [Timer] */
static const struct row trigger_rows[] = {
    {KIND_NOTHING, " Service Unit ", "the app includes its sockets and its schedule", NULL},
    {KIND_NOTHING, " AccuracySec RemainAfterElapse ", "brood starts a job on time", NULL},
    {KIND_NOTHING, " NoDelay=yes NoDelay=true BindIPv6Only=both BindIPv6Only=default ",
        "this is what brood does anyway", NULL},
    {KIND_OWN, " BindToDevice BindIPv6Only IPAddress* ",
        "is left out, so the port may be reachable from more networks than before",
        "write the address of that interface into listen, or use a firewall rule"},
    {KIND_OWN, " OnUnitActiveSec OnUnitInactiveSec ", "an app has only one schedule",
        "add an app with schedule = every DURATION"},
};

/* [Unit] of a socket or timer, before unit_rows */
static const struct row trigger_unit_rows[] = {
    {KIND_NOTHING, " After Before Requires Wants BindsTo PartOf ",
        "sockets and schedules start and stop with the app", NULL},
};

static const struct row install_rows[] = {
    {KIND_NOTHING, " * ", "`brood enable` starts the apps at boot", NULL},
};

/* Returns true if the list has the key of the line. */
static bool
has_key(const char *keys, const struct unit_line *l)
{
	size_t len = strlen(l->key);

	for (const char *at = keys + strspn(keys, " "); *at; at += strspn(at, " ")) {
		size_t n = strcspn(at, " ");

		if (at[n - 1] == '*' && strncmp(at, l->key, n - 1) == 0)
			return true;
		if (n >= len && strncmp(at, l->key, len) == 0 &&
		    (n == len ||
		        (at[len] == '=' && n - len - 1 == l->value.len &&
		            strncmp(at + len + 1, str_text(&l->value), l->value.len) == 0)))
			return true;
		at += n;
	}
	return false;
}

static const struct row *
find_among(const struct row *rows, size_t len, const struct unit_line *l)
{
	for (size_t i = 0; i < len; i++)
		if (has_key(rows[i].keys, l))
			return &rows[i];
	return NULL;
}

#define FIND(rows, l) find_among(rows, sizeof(rows) / sizeof((rows)[0]), l)

static const struct row *
find_row(const struct sd *s, const struct unit *u, const struct unit_line *l)
{
	bool is_service = u == &s->now->unit;
	const struct row *row;

	if (strcmp(l->section, "Install") == 0)
		return install_rows;
	if (strcmp(l->section, "Unit") == 0) {
		row = is_service ? NULL : FIND(trigger_unit_rows, l);
		return row ? row : FIND(unit_rows, l);
	}
	if (!is_service)
		return FIND(trigger_rows, l);
	return strcmp(l->section, "Service") == 0 ? FIND(service_rows, l) : NULL;
}

/* Returns true for the last line of a key that is set, but was neither converted nor noted. */
static bool
is_left(const struct sd *s, const struct unit *u, const struct unit_line *l)
{
	static const char *const order[] = {
	    "After", "Before", "Requires", "Wants", "BindsTo", NULL};

	/* systemd ignores X- keys and sections. The order is converted later, for all services together. */
	if (unit_get(u, l->section, l->key) != l || word_begins(l->key, "X-") ||
	    word_begins(l->section, "X-") ||
	    (u == &s->now->unit && strcmp(l->section, "Unit") == 0 && word_is(l->key, order)))
		return false;
	for (const struct unit_line *k = NULL; (k = unit_next(u, l->section, l->key, k));)
		if (k->is_converted)
			return false;
	return !draft_has_note(&s->im->draft, s->at.app, l->key);
}

/* One note for all keys of a kind: "PrivateTmp, ProtectSystem". */
static void
note_kind(struct sd *s, const struct row *row)
{
	const struct unit *u = &s->now->unit;
	const struct unit_line *first = NULL;
	struct str names = {0};
	struct about at;

	for (size_t i = 0; i < u->lines_len; i++) {
		const struct unit_line *l = &u->lines[i];

		if (strcmp(l->section, "Service") != 0 || !has_key(row->keys, l) ||
		    !is_left(s, u, l))
			continue;
		first = first ? first : l;
		str_addf(&names, "%s%s", names.len ? ", " : "", l->key);
	}
	s->im->draft.failed |= str_failed(&names);
	at = sd_about(s, u, first);
	at.key = str_text(&names);
	if (first && !s->im->draft.failed)
		draft_note(&s->im->draft, &at, row->remedy, "%s", row->text);
	str_free(&names);
}

/* ExecReload= does for one process what `brood reload` does by new ones. */
static void
note_reload(struct sd *s)
{
	const struct unit_line *l = sd_get(s, "ExecReload");

	sd_mark_converted(l);
	if (l && strstr(str_text(&l->value), "HUP"))
		draft_remark(&s->im->draft, s->at.app,
		    "`brood reload` starts a new process, which reads its settings. `brood signal NAME "
		    "HUP` sends the signal that systemctl reload sent.");
	else if (l)
		NOTE(s, l,
		    "run the command by hand where the program has to do more than start anew",
		    "`brood reload` starts a new process instead, which serves before the old one ends");
}

static void
account_for_line(struct sd *s, const struct unit *u, const struct unit_line *l)
{
	const struct row *row = find_row(s, u, l);
	struct about at = sd_about(s, u, l);
	struct str remark = {0};

	if (!row)
		draft_note(&s->im->draft, &at,
		    "see systemd.directives(7) for what it does, and check its spelling",
		    "is left out: brood has no equivalent for it in this unit");
	else if (row->kind == KIND_OWN)
		draft_note(&s->im->draft, &at, row->remedy, "%s", row->text);
	else if (row->kind == KIND_NOTHING) {
		str_addf(&remark, "%s= is not needed: %s.", l->key, row->text);
		draft_remark(&s->im->draft, s->at.app, str_text(&remark));
		s->im->draft.failed |= str_failed(&remark);
		str_free(&remark);
	}
}

static void
account_for_unit(struct sd *s, const struct unit *u)
{
	for (size_t i = 0; i < u->lines_len; i++)
		if (is_left(s, u, &u->lines[i]))
			account_for_line(s, u, &u->lines[i]);
	for (size_t i = 0; i < u->bad.len; i++)
		draft_note(&s->im->draft, &s->at, "correct it", "systemd ignores a line: %s",
		    u->bad.items[i]);
}

void
sd_note_left(struct sd *s)
{
	note_reload(s);
	account_for_unit(s, &s->now->unit);
	for (size_t i = 0; i < sizeof(service_rows) / sizeof(service_rows[0]); i++)
		if (service_rows[i].kind > KIND_NOTHING && service_rows[i].kind < KIND_OWN)
			note_kind(s, &service_rows[i]);
	account_for_unit(s, &s->now->socket);
	account_for_unit(s, &s->now->timer);
}
