"""What the tests rent, and how they look at the market without the library."""

import json
import os
import subprocess
import time
from collections.abc import Callable
from typing import Any

PROGRAM = os.environ["IONO_TEST_PROGRAM"]
IMAGE = "ionosphere/hello:demo"
SMALL: Any = {"cpus": 0.25, "memory": "64m", "disk": "32m"}
# This only ends a hang.
TIMEOUT_SECONDS = 180


def shell(script: str) -> list[str]:
    return ["sh", "-c", script]


def iono(*arguments: str) -> Any:
    return json.loads(subprocess.check_output([PROGRAM, "--json", "--quiet", *arguments]))


def open_leases() -> list[Any]:
    """The leases and orders that have not ended, by the chain."""
    return iono("ps")


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, "the condition has not come true"
        time.sleep(0.3)
