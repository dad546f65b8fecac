"""These tests need a market: IONO_HOME has a funded key, and IONO_TEST_PROGRAM names `iono`."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from market import PROGRAM, open_leases

import ionosphere


@pytest.fixture(autouse=True)
def own_folder_and_no_lease_left(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.chdir(tmp_path)
    yield
    assert open_leases() == []


@pytest.fixture
def cloud() -> Iterator[ionosphere.Client]:
    with ionosphere.Client(limit=20, program=PROGRAM) as client:
        yield client
