"""Keeps a second check from running, and starts commands that end when this program is interrupted or dies."""

import fcntl
import os
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from types import FrameType

from . import CheckError

GUARD = Path(__file__).with_name("guard.py")


def take_lock(file: Path) -> int:
    """Returns the descriptor of the locked file. The lock ends with its last holder, so none is ever left behind."""
    file.parent.mkdir(parents=True, exist_ok=True)
    lock = os.open(file, os.O_RDWR | os.O_CREAT, 0o644)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise CheckError(
            f"another release check (process {file.read_text().strip()}) is running, or is still ending its part. "
            "Wait for it, or interrupt it; `tools/release-check --table` shows its results"
        ) from None
    os.truncate(lock, 0)
    os.write(lock, f"{os.getpid()}\n".encode())
    return lock


class Supervisor:
    """Runs each command under `guard.py`, which ends it when a pipe from this process is closed.

    An interrupt closes that pipe, and so does the kernel when this process is killed.
    """

    def __init__(self, lock: int) -> None:
        self.is_interrupted = False
        self._lock = lock
        self._guard_end, self._own_end = os.pipe()
        signal.signal(signal.SIGINT, self._interrupt)
        signal.signal(signal.SIGTERM, self._interrupt)
        # Under nohup, the check has to outlive its terminal.
        if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:
            signal.signal(signal.SIGHUP, self._interrupt)

    def _interrupt(self, _signal: int, _frame: FrameType | None) -> None:
        if self.is_interrupted:
            return
        self.is_interrupted = True
        os.close(self._own_end)
        # The terminal can be gone. `print` would fail if the signal has arrived in the middle of another one.
        with suppress(OSError):
            os.write(sys.stderr.fileno(), b"interrupted; the running part has a minute to clean up\n")

    def run(self, command: Sequence[str], folder: Path, environment: Mapping[str, str], log: Path) -> int | None:
        """Returns the command's exit code, or None after an interrupt."""
        with log.open("ab") as output:
            guard = subprocess.Popen(
                [sys.executable, "-I", GUARD, *command],
                cwd=folder,
                env=environment,
                stdin=self._guard_end,
                stdout=output,
                stderr=subprocess.STDOUT,
                # The guard holds the lock too, so that no new check starts while a killed one's part is ending.
                pass_fds=[self._lock],
                start_new_session=True,
            )
        exit_code = guard.wait()
        if self.is_interrupted:
            return None
        if exit_code < 0:
            raise CheckError(f"the guard of the part was killed, so the part may still run in {folder}: end it")
        return exit_code
