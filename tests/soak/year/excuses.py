"""Every exception that the oracle makes, with the sentence of the documentation that allows it.

The sentence is in a manual, or in a README in src if users cannot act on it.
"excuses.py TOP" checks that the source tree still has these sentences.
"""

import enum
import sys
from pathlib import Path

INTERNALS, DEPLOY, CONF = "man/brood-internals.7", "man/brood-deploy.7", "man/brood.conf.5"
TROUBLE = "man/brood-troubleshooting.7"
CLI, MASTER = "man/brood.1", "man/broodd.8"
MASTER_README = "src/broodd/README"


class Excuse(enum.Enum):
    # Requests
    DEAD_WORKER = INTERNALS, "A worker that crashes or is killed loses the connections that it has accepted."
    STOPPED_APP = CLI, "Stop an app's workers, and close its ports."
    REMOVED_APP = CLI, "brood starts new apps, reloads changed or failed ones, and stops removed ones."
    REBOOT = INTERNALS, "A shutdown or a reboot closes the ports."
    BAD_RELEASE_UNSTEERED = INTERNALS, "so a bad release serves some until brood rejects it."
    IDLE_CONNECTION = INTERNALS, "The client may send another request before it notices the close."
    NODE_IDLE_TIMEOUT = INTERNALS, "It closes idle connections after 5 seconds"
    SILENT_CLIENT = INTERNALS, "A client that has just connected gets about a second to send its first request."
    # Log lines
    KILLED_MASTER = MASTER, "Log lines and messages that were only in the master's memory are lost."
    KILLED_WRITER = MASTER_README, "the lines that it was writing may appear twice."
    FLUSH = CLI, "brood empties the log file, including the master's messages."
    # Commands
    LOST_CLIENT = MASTER, "Control clients must reconnect."
    BUSY_MASTER = CLI, "The master is busy; try again."
    INTERRUPTED = DEPLOY, "A deploy continues if you interrupt the command, or if the master is upgraded or killed."
    OVERRULED = DEPLOY, "If you stop or roll back an app while it is being deployed, the whole deploy fails."
    SUPERSEDED = TROUBLE, "Your command may find an earlier attempt still in progress"
    NEW_WORKER_DIED = DEPLOY, "One new worker starts, and must stay up for a second."
    SCALED_CANARY = DEPLOY, "Scaling the app ends a canary that has not yet proved stable"
    UNKNOWN_EXIT_STATUS = MASTER, "If a release command was running during the crash, its reload therefore fails"
    RETRIED_MIGRATION = DEPLOY, "At boot, brood retries a failed migration"
    # Processes and files
    MISSED_RUN = CONF, "brood never catches up on runs that were due while no master was running."
    HUNG_UNSTEERED = INTERNALS, "a health check does not replace a hung worker"
    KILLED_KEEPER = MASTER, "and then replaces the workers one at a time."
    UNSTARTED_CHILD = MASTER_README, "A process that the old master had just forked may wait for two minutes"
    STALE_SOCKET = MASTER_README, "The notification socket of a worker that was starting may stay in the run directory"
    NEW_FILES = DEPLOY, "After an update in place, every worker that starts runs the new files"

    def __str__(self) -> str:
        return f'{self.name.lower().replace("_", " ")}; {self.value[0]}: "{self.value[1]}"'


if __name__ == "__main__":
    gone = [str(e) for e in Excuse if e.value[1] not in " ".join(Path(sys.argv[1], e.value[0]).read_text().split())]
    sys.exit("\n".join(["These sentences are gone:", *gone]) if gone else 0)
