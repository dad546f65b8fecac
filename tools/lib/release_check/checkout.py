"""Reads the repository from which the check was started, and changes nothing in it."""

import os
import subprocess
import tempfile
from pathlib import Path

from . import CheckError
from .environment import is_inherited
from .parts import Part, all_parts


def output_of(folder: Path, *command: str) -> str:
    """Runs a short command. It is in a session of its own, so that Ctrl-C does not leave its work half done."""
    environment = {name: value for name, value in os.environ.items() if is_inherited(name)}
    ended = subprocess.run(
        command,
        cwd=folder,
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        start_new_session=True,
    )
    if ended.returncode != 0:
        raise CheckError(f"`{' '.join(command)}` failed: {ended.stderr.strip()}")
    return ended.stdout


def resolve(checkout: Path, revision: str) -> str:
    try:
        return output_of(checkout, "git", "rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}").strip()
    except CheckError as error:
        raise CheckError(f"`{revision}` is no commit of {checkout}") from error


def is_dirty(checkout: Path) -> bool:
    return output_of(checkout, "git", "--no-optional-locks", "status", "--porcelain") != ""


def parts_at(checkout: Path, commit: str) -> list[Part]:
    """Asks the tools of that commit for their parts. It leaves the clone alone, in which a part may be running."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        output_of(checkout, "git", "archive", "--output", str(folder / "tools.tar"), commit, "tools", "bench")
        output_of(folder, "tar", "--extract", "--file", "tools.tar")
        return all_parts(
            lanes=listed_by(folder, "test"),
            mutants=listed_by(folder, "mutants"),
            soak=listed_by(folder, "soak"),
            bench=listed_by(folder, "bench"),
        )


def listed_by(folder: Path, tool: str) -> list[str]:
    # An older tool would take the option for something to run.
    if "--list" not in (folder / "tools" / tool).read_text(encoding="utf-8"):
        raise CheckError(f"tools/{tool} of this commit cannot list its parts: check a later commit")
    names = output_of(folder, f"tools/{tool}", "--list").split()
    if not names:
        raise CheckError(f"`tools/{tool} --list` prints no part, so the check would leave them all out: mend it")
    return names
