"""The temporary directory, which also holds the state of brood and of its peers."""

import contextlib
import os
import shutil
import tempfile
from pathlib import Path
from typing import Iterator

from processes import end_descendants

DIRECTORIES = {"HOME": "home", "BROOD_RUN_DIR": "run", "BROOD_STATE_DIR": "state", "PM2_HOME": "pm2", "PWD": "app"}


def start_afresh(root: Path) -> None:
    """Ends every process that this program has started, and moves to an empty directory."""
    end_descendants()
    for old in root.iterdir():
        shutil.rmtree(old, ignore_errors=True)
    here = Path(tempfile.mkdtemp(prefix="t", dir=root))
    for variable, name in DIRECTORIES.items():
        (here / name).mkdir()
        os.environ[variable] = str(here / name)
    (here / "pm2/touch").touch()  # or PM2 reports its installation over the network
    os.chdir(here / "app")


@contextlib.contextmanager
def root_directory() -> Iterator[Path]:
    root = Path(tempfile.mkdtemp(prefix="day"))
    try:
        start_afresh(root)
        yield root
    finally:
        end_descendants()
        shutil.rmtree(root, ignore_errors=True)
