"""One sitting: runs the chosen parts in the clone until all have run, the time is over, or the user interrupts."""

import os
import random
import socket
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

from . import files, plan, store
from .clone import Clone
from .environment import environment_of_part
from .parts import PACKAGES_FOLDER, Part
from .process import Supervisor
from .report import minutes
from .status import Run, Status, log_in, outputs_in, status_of

MAKE = Path(__file__).with_name("make-and-clean-up.sh")
# As the seeds that tools/soak draws.
SEED_BITS = 32


def say(message: str) -> None:
    print(f"[{datetime.now():%H:%M:%S}] {message}", file=sys.stderr, flush=True)


@dataclass
class Sitting:
    commit: str
    clone: Clone
    results: Path
    supervisor: Supervisor
    # The part that writes the packages. It runs when another part needs them, also if it was not chosen.
    package: Part
    time_limit: timedelta | None
    _began_at_seconds: float = field(default_factory=time.monotonic)
    _has_tried_packaging: bool = False

    def run(self, parts: Sequence[Part], again: bool) -> None:
        statuses = [self._status(part) for part in parts]
        for status in plan.in_running_order(statuses):
            self._run_in_a_row(status.part, plan.runs_to_do(status, again))

    def _run_in_a_row(self, part: Part, count: int) -> None:
        for _ in range(count):
            has_passed = self._run_if_possible(part)
            if not has_passed:
                return

    def _run_if_possible(self, part: Part) -> bool:
        """Returns whether the part has run and passed."""
        if part == self.package:
            if self._has_tried_packaging:
                return False
            self._has_tried_packaging = True
        if part.needs_packages and not self._packages():
            self._run_if_possible(self.package)
        if self.supervisor.is_interrupted:
            return False

        packages = self._packages() if part.needs_packages else None
        if part.needs_packages and not packages:
            say(f"{part.name} is left out: it needs the part `{self.package.name}` to pass")
            return False
        status = self._status(part)
        if not plan.fits(status, self._time_left()):
            say(f"{part.name} is left for another sitting: the time would not suffice")
            return False
        seed = plan.next_seed(status, new_seed=random.getrandbits(SEED_BITS))
        return self._run_once(part, seed, packages)

    def _run_once(self, part: Part, seed: int | None, packages: Path | None) -> bool:
        self.clone.undo_changes()
        started_at = datetime.now(UTC)
        folder = store.new_run_folder(self.results, self.commit, part.name, started_at)
        environment = environment_of_part(os.environ, self.clone.cargo_target, seed, packages)
        command_line = " ".join(["make", *part.make_arguments] + ([] if seed is None else [f"SEED={seed}"]))
        say(f"{part.name}: {command_line} > {log_in(folder)}")

        began_at_seconds = time.monotonic()
        command = [str(MAKE), *part.make_arguments]
        exit_code = self.supervisor.run(command, self.clone.folder, environment, log_in(folder))
        duration = timedelta(seconds=time.monotonic() - began_at_seconds)
        if exit_code is None:
            say(f"{part.name} counts as not run")
            return False

        for name in self.clone.changed_files(part.outputs):
            files.copy_durably(self.clone.folder / name, outputs_in(folder) / name)
        run = Run(part.name, self.commit, seed, started_at, duration, exit_code, socket.gethostname(), folder)
        store.record(run)
        say(f"{part.name} {'passed' if run.has_passed else 'FAILED'} after {minutes(duration)} minutes")
        return run.has_passed

    def _status(self, part: Part) -> Status:
        return status_of(part, store.load(self.results), self.commit)

    def _packages(self) -> Path | None:
        """Returns the folder with the packages of this commit. Results can have been copied without it."""
        status = self._status(self.package)
        if not status.is_green:
            return None
        folder = status.runs[-1].outputs / PACKAGES_FOLDER
        return folder if folder.is_dir() else None

    def _time_left(self) -> timedelta | None:
        if self.time_limit is None:
            return None
        return self.time_limit - timedelta(seconds=time.monotonic() - self._began_at_seconds)
