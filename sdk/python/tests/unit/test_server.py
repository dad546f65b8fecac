"""The start and the end of the server, with scripts in place of `iono`."""

from pathlib import Path

import pytest

import ionosphere

STARTS = """trap '' TERM; echo '{"url": "http://127.0.0.1:1/v1", "token": "secret"}'; cat >/dev/null"""


def program(folder: Path, script: str) -> Path:
    path = folder / "iono"
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)
    return path


@pytest.mark.parametrize(
    ("script", "message"),
    [
        ("""printf '{\n"error": {"code": "setup", "message": "no key", "hint": "add"}}'""", "no key\nhint: add"),
        ("echo unknown option >&2; exit 2", "has not started: unknown option"),
    ],
)
def test_a_failed_start_says_why(tmp_path: Path, script: str, message: str) -> None:
    with pytest.raises(ionosphere.SetupError, match=message):
        ionosphere.Client(limit=1, program=program(tmp_path, script))


def test_a_misspelt_option_is_refused(tmp_path: Path) -> None:
    with pytest.raises(TypeError, match="devnett"):
        ionosphere.Client(limit=1, devnett=True, program=program(tmp_path, STARTS))


def test_a_lease_that_is_not_closed_is_an_exception(tmp_path: Path) -> None:
    cloud = ionosphere.Client(limit=1, program=program(tmp_path, f"{STARTS}; echo lease 4 is not closed >&2; exit 4"))
    with pytest.raises(ionosphere.ServerError, match="lease 4 is not closed"):
        cloud.close()
    cloud.close()
    with pytest.raises(ionosphere.UsageError, match="the client is closed"):
        cloud.spending()
