"""The section about a project whose releases brood builds from a Git repository."""

from functools import partial

from client import free_port, serves
from fixtures import node_server, write, write_brood_conf, write_source_tree
from processes import have, run
from timing import wall_ms
from trials import Bench, Column, brood_has

# Git must not pack the repository in the background while another command is being timed.
GIT = "git -c user.name=bench -c user.email=bench@example.com -c gc.auto=0"
RELEASES = 3


def rollback_row(files: int) -> str:
    return f"rollback with [releases], {files} files"


def time_brood_releases(column: Column, files: int) -> None:
    port = free_port()
    write_source_tree(files)
    write_brood_conf([("shop", "node shop.js", "workers = 2\n")], "[releases]\n")
    run(f"{GIT} init")
    for release in range(RELEASES):
        write("shop.js", f"{node_server(port)}// release {release}\n")
        wall_ms(f"{GIT} add .", f"{GIT} commit -m {release}", "brood deploy")
    row = f"releases, {RELEASES} of {files} files"
    column.cpu(row, "brood releases", repeat=3)
    # brood looks through each release for files that the app has changed.
    column.beside("find").cpu(row, "find ../app.brood/releases -type f -newer shop.js", repeat=3)
    column.wall(rollback_row(files), "brood rollback", serves(port))


def time_pm2_reload(column: Column, files: int) -> None:
    """PM2 keeps no releases, so going back costs it at least a reload."""
    port = free_port()
    write("shop.js", node_server(port))
    wall_ms("pm2 start -i 2 shop.js", serves(port))
    column.beside("PM2 reload").wall(rollback_row(files), "pm2 reload shop", serves(port))


def releases(bench: Bench) -> None:
    """listing the releases of a project with [releases], and going back to the previous one"""
    if have("node") and have("git") and brood_has("releases"):
        for files in 100, 10000:
            bench.trial("brood", partial(time_brood_releases, files=files))
            bench.trial("PM2", partial(time_pm2_reload, files=files))
