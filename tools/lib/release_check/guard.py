"""Runs a command, and leaves none of its processes behind: python3 guard.py COMMAND…

The command is interrupted when the standard input of this program is closed. It runs in a session of its own, since
nextest and some scripts start further process groups. A daemon that leaves the session, as dockerd does, goes on.
"""

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

# After Ctrl-C, the scripts remove containers and stop the cluster.
CLEANUP_TIMEOUT = timedelta(minutes=1)
EXIT_TIMEOUT = timedelta(seconds=10)
POLL_INTERVAL = timedelta(milliseconds=50)
# A shell reports death by a signal as this plus the signal's number.
SIGNAL_EXIT_BASE = 128


def groups_in(session: int) -> set[int]:
    """Returns the process groups of a session that have a living process."""
    groups = set()
    for process in filter(str.isdigit, os.listdir("/proc")):
        try:
            stat = Path("/proc", process, "stat").read_bytes()
        except OSError:
            continue
        # These follow the program's name, which stands in parentheses and can have any character.
        state, _parent, group, own_session = stat.rpartition(b")")[2].split()[:4]
        if int(own_session) == session and state != b"Z":
            groups.add(int(group))
    return groups


def signal_groups(groups: set[int], number: signal.Signals) -> None:
    for group in groups:
        with suppress(ProcessLookupError):
            os.killpg(group, number)


def wait_until(condition: Callable[[], bool], timeout: timedelta) -> None:
    deadline = time.monotonic() + timeout.total_seconds()
    while not condition() and time.monotonic() < deadline:
        time.sleep(POLL_INTERVAL.total_seconds())


def end_session(session: int) -> None:
    for number in (signal.SIGTERM, signal.SIGKILL):
        signal_groups(groups_in(session), number)
        wait_until(lambda: not groups_in(session), EXIT_TIMEOUT)


def wait_for_first(*waits: Callable[[], object]) -> None:
    """Returns when one of these blocking calls has returned."""
    has_returned = threading.Event()

    def call(wait: Callable[[], object]) -> None:
        wait()
        has_returned.set()

    for wait in waits:
        threading.Thread(target=call, args=[wait], daemon=True).start()
    has_returned.wait()


def main() -> int:
    # At a shutdown the check gets this signal too, and closes the pipe. The command would inherit SIG_IGN.
    signal.signal(signal.SIGTERM, lambda _signal, _frame: None)
    command = subprocess.Popen(sys.argv[1:], stdin=subprocess.DEVNULL, start_new_session=True)
    wait_for_first(command.wait, lambda: os.read(sys.stdin.fileno(), 1))
    if command.returncode is None:
        signal_groups({command.pid}, signal.SIGINT)
        wait_until(lambda: command.returncode is not None, CLEANUP_TIMEOUT)
    end_session(command.pid)
    code = command.wait()
    return code if code >= 0 else SIGNAL_EXIT_BASE - code


if __name__ == "__main__":
    sys.exit(main())
