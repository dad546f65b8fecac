"""A tiny git repository with the real release check, and with parts that only pretend."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

from ..checkout import output_of

PACKAGE = Path(__file__).parents[1]
TOOLS = PACKAGE.parents[1]

MAKEFILE = """\
.PHONY: lint demo test test-all package mutants soak bench
lint demo test test-all package mutants soak bench:
\t@tools/lib/release_check/tests/fake-part.sh $@ $(PARTS) $(LANE)
"""
SCRIPTS = {
    "tools/test": '[ "$1" = --list ] && echo market vpn',
    "tools/mutants": '[ "$1" = --list ] && echo crates',
    "tools/soak": '[ "$1" = --list ] && echo fuzz',
    "tools/bench": '[ "$1" = --list ] && echo copy router',
    "tools/sweep": "true",
    "deploy/testbed/cluster": 'if [ "$1" = down ]; then rm "$CONTROL/cluster"; else [ -e "$CONTROL/cluster" ]; fi',
}
FILES = {
    "Makefile": MAKEFILE,
    ".gitignore": "/target\n__pycache__\n",
    "source": "committed\n",
    "bench/results.json": json.dumps({"parts": {"copy": "old copy", "router": "old router"}}),
}


class Repository:
    def __init__(self, folder: Path) -> None:
        self.checkout = folder / "checkout"
        # See fake-part.sh.
        self.control = folder / "control"
        self.cache = folder / "cache"
        self.control.mkdir()
        shutil.copytree(PACKAGE, self.checkout / "tools/lib/release_check")
        shutil.copy(TOOLS / "release-check", self.checkout / "tools")
        for name, text in FILES.items():
            self.write(name, text)
        for name, line in SCRIPTS.items():
            self.write(name, f"#!/bin/sh\n{line}\n").chmod(0o755)
        output_of(self.checkout, "git", "init", "--quiet")
        self.commit()

    def write(self, name: str, text: str) -> Path:
        file = self.checkout / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def commit(self) -> None:
        settings = ["-c", "user.name=Test", "-c", "user.email=test@example.invalid", "-c", "commit.gpgsign=false"]
        output_of(self.checkout, "git", "add", "--all")
        output_of(self.checkout, "git", *settings, "commit", "--quiet", "--allow-empty", "--message", "Mend")

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        environment = os.environ | {"IONO_CACHE": str(self.cache), "CONTROL": str(self.control)}
        command = [str(self.checkout / "tools/release-check"), "--json", *arguments]
        return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def check(self, *arguments: str) -> "Ending":
        return Ending(self.start(*arguments))

    def take_started(self) -> list[str]:
        """Returns the parts that were started since the last call."""
        file = self.control / "started"
        file.touch()
        names = file.read_text().split()
        file.unlink()
        return names


class Ending:
    """Waits for a check, and has what it printed."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        printed, self.messages = process.communicate()
        self.exit_code = process.returncode
        parts = json.loads(printed)["parts"] if printed else []
        self.parts: dict[str, dict[str, Any]] = {part["name"]: part for part in parts}
        self.results: dict[str, str] = {part["name"]: part["result"] for part in parts}
