"""Python's values in requests."""

from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from ionosphere import UsageError
from ionosphere._encoding import encode_request, task_ranges


@pytest.mark.parametrize(
    ("given", "sent"),
    [
        ({"budget": 5, "max_rate": 0.1, "deposit": 1e-7}, {"budget": "5", "max_rate": "0.1", "deposit": "0.0000001"}),
        ({"renew": {"budget": Decimal("1E+2")}}, {"renew": {"budget": "100"}}),
        ({"renew": True, "gpu": None}, {"renew": True}),
        ({"inputs": (Path("a/b"), "."), "outputs": Path("c")}, {"inputs": ["a/b", "."], "outputs": "c"}),
        ({"local": "a"}, {"local": str(Path.cwd() / "a")}),
        ({"files": {"a": "ü", "b": b"\xff"}}, {"files": {"a": "w7w=", "b": "/w=="}}),
        # The names of variables are no fields.
        ({"env": {"file": "a"}}, {"env": {"file": "a"}}),
    ],
)
def test_requests(given: dict[str, Any], sent: dict[str, Any]) -> None:
    assert encode_request(given) == sent


@pytest.mark.parametrize(
    ("tasks", "text"),
    [(1, "0"), (100, "0-99"), (range(2, 7, 2), "2,4,6"), ([9, 1, 7, 8, 5, 1], "1,5,7-9"), ("3-4", "3-4")],
)
def test_tasks(tasks: Any, text: str) -> None:
    assert task_ranges(tasks) == text


def test_an_array_without_tasks_is_refused() -> None:
    with pytest.raises(UsageError):
        task_ranges([])


def test_tasks_are_whole_numbers() -> None:
    rates: Any = [0.1, 0.01]
    with pytest.raises(UsageError, match="IONO_TASK"):
        task_ranges(rates)
