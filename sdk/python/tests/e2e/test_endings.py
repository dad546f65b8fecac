"""However a program ends, its leases are closed and its job's outputs are fetched."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from market import TIMEOUT_SECONDS, open_leases, wait_until

TENANT = Path(__file__).with_name("tenant.py")


def start_tenant(ending: str) -> subprocess.Popen[str]:
    """Returns when its job and its lease run. It gets a process group of its own, as in a terminal."""
    command = [sys.executable, TENANT, ending]
    pipe = subprocess.PIPE
    tenant = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, start_new_session=True)
    assert tenant.stdout.readline() == "ready\n", tenant.stderr.read()
    assert len(open_leases()) == 2
    return tenant


def assert_all_has_ended() -> None:
    assert open_leases() == []
    assert Path("results/note").read_text() == "saved\n"


def test_ctrl_c() -> None:
    tenant = start_tenant("follow")
    os.killpg(tenant.pid, signal.SIGINT)
    _, stderr = tenant.communicate(timeout=TIMEOUT_SECONDS)
    assert "KeyboardInterrupt" in stderr
    assert "iono jobs resume" in stderr
    assert_all_has_ended()


@pytest.mark.parametrize(("ending", "exit_code"), [("raise", 1), ("forget", 0)])
def test_an_exception_or_a_forgotten_client(ending: str, exit_code: int) -> None:
    tenant = start_tenant(ending)
    _, stderr = tenant.communicate("go\n", timeout=TIMEOUT_SECONDS)
    assert tenant.returncode == exit_code, stderr
    assert "iono jobs resume" in stderr
    assert_all_has_ended()


def test_a_killed_interpreter_whose_forked_child_lives() -> None:
    with start_tenant("fork") as tenant:
        tenant.kill()
        wait_until(lambda: not open_leases())
        assert_all_has_ended()
