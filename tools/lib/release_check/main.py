"""The command line of tools/release-check."""

import json
import os
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from datetime import timedelta
from enum import IntEnum
from pathlib import Path

from . import CheckError, figures, report, store
from .checkout import is_dirty, output_of, parts_at, resolve
from .clone import Clone
from .parts import FIGURES_FILE, PACKAGE, Part, choose
from .process import Supervisor, take_lock
from .sitting import Sitting, say
from .status import Status, short, statuses_of


class ExitCode(IntEnum):
    GREEN = 0
    NOT_GREEN = 1
    REFUSED = 2
    INTERRUPTED = 130


def work_folder() -> Path:
    """The folder of the clone, its builds and the lock. tools/env.sh has the same default for the cache."""
    cache = os.environ.get("IONO_CACHE") or Path.home() / ".cache/ionosphere"
    return Path(cache, "release-check").absolute()


def parse_arguments() -> Namespace:
    parser = ArgumentParser(
        prog="tools/release-check",
        description="Runs the parts that are not yet green at a commit, from a clean clone, and prints a table.",
        epilog="It exits with 0 only if all parts are green at that commit, also those that were not chosen. "
        "Otherwise it exits with 1, with 2 if it cannot check, and with 130 after an interrupt.",
    )
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help="a part (soak/fuzz), a group (soak) or a pattern ('bench/tunnel*')")
    add("--commit", help="the commit to check; HEAD when left out, and then the checkout has to be clean")
    add("--results", type=Path, default=work_folder() / "results", metavar="DIR", help="default: %(default)s")
    add("--minutes", type=float, metavar="N", help="starts no part that would end later, to judge by its last run")
    add("--json", action="store_true", help="prints JSON in place of the table")
    add = parser.add_mutually_exclusive_group().add_argument
    add("--again", action="store_true", help="also runs the chosen parts that are green")
    add("--table", action="store_true", help="runs nothing")
    add("--collect", action="store_true", help=f"runs nothing, and writes the measured figures to {FIGURES_FILE}")
    return parser.parse_intermixed_args()


def check_cleanliness(checkout: Path, commit: str, is_refused: bool) -> None:
    if not is_dirty(checkout):
        return
    if is_refused:
        raise CheckError(
            "the checkout has changes that are not committed, and the check would not see them. "
            "Commit them, or name a commit: COMMIT=HEAD for make, --commit HEAD for the script"
        )
    say(f"warning: the results are of {short(commit)}, without the changes that are not committed")


def run_parts(checkout: Path, commit: str, parts: Sequence[Part], chosen: Sequence[Part], arguments: Namespace) -> bool:
    """Returns whether the sitting was interrupted."""
    supervisor = Supervisor(take_lock(work_folder() / "lock"))
    clone = Clone(work_folder())
    say(f"checking {short(commit)} in {clone.folder}")
    clone.check_out(checkout, commit)
    [package] = choose(parts, [PACKAGE])
    time_limit = None if arguments.minutes is None else timedelta(minutes=arguments.minutes)
    sitting = Sitting(commit, clone, arguments.results, supervisor, package, time_limit)
    sitting.run(chosen, arguments.again)
    return supervisor.is_interrupted


def collect_figures(checkout: Path, commit: str, statuses: Sequence[Status]) -> None:
    committed = output_of(checkout, "git", "show", f"{commit}:{FIGURES_FILE}")
    missing = figures.collect(statuses, committed, checkout)
    if missing:
        say(f"warning: these have no figures of {short(commit)}, and keep their old ones: {' '.join(missing)}")
    say(f"wrote {FIGURES_FILE}; `tools/bench --write-page` writes the pages from it")


def check(checkout: Path, arguments: Namespace) -> ExitCode:
    commit = resolve(checkout, arguments.commit or "HEAD")
    runs_parts = not (arguments.table or arguments.collect)
    check_cleanliness(checkout, commit, is_refused=runs_parts and not arguments.commit)
    parts = parts_at(checkout, commit)
    # make passes all of PARTS as one argument.
    chosen = choose(parts, " ".join(arguments.parts).split())
    # The parts get a path below it, and run in another folder.
    arguments.results = arguments.results.expanduser().absolute()

    is_interrupted = False
    if runs_parts:
        is_interrupted = run_parts(checkout, commit, parts, chosen, arguments)
    statuses = statuses_of(parts, store.load(arguments.results), commit)
    shown = [status for status in statuses if status.part in chosen]
    if arguments.collect:
        collect_figures(checkout, commit, shown)

    if arguments.json:
        print(json.dumps(report.as_json(shown, statuses, commit), indent=2))
    else:
        print(report.as_text(shown, statuses, commit))
    if is_interrupted:
        return ExitCode.INTERRUPTED
    return ExitCode.GREEN if all(status.is_green for status in statuses) else ExitCode.NOT_GREEN


def main(checkout: Path) -> ExitCode:
    try:
        return check(checkout, parse_arguments())
    except (CheckError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return ExitCode.REFUSED
    except KeyboardInterrupt:
        return ExitCode.INTERRUPTED
