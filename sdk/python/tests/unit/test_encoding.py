"""Python's values in requests."""

from datetime import timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from ionosphere import UsageError
from ionosphere._encoding import encode_request, task_numbers, task_ranges


@pytest.mark.parametrize(
    ("given", "sent"),
    [
        ({"budget": 5, "max_rate": 0.1, "deposit": 1e-7}, {"budget": "5", "max_rate": "0.1", "deposit": "0.0000001"}),
        ({"renew": {"budget": Decimal("1E+2")}}, {"renew": {"budget": "100"}}),
        ({"renew": True, "gpu": None}, {"renew": True}),
        ({"inputs": (Path("a/b"), "."), "outputs": Path("c")}, {"inputs": ["a/b", "."], "outputs": "c"}),
        ({"local": "a"}, {"local": str(Path.cwd() / "a")}),
        ({"files": {"a": "ü", "b": b"\xff"}}, {"files": {"a": "w7w=", "b": "/w=="}}),
        ({"inputs": Path("data"), "include": "*.csv"}, {"inputs": ["data"], "include": ["*.csv"]}),
        ({"inputs": ["~/a"], "outputs": "~"}, {"inputs": [str(Path.home() / "a")], "outputs": str(Path.home())}),
        ({"duration": "2h", "wait": "1 hour 30min", "keep": "90"}, {"duration": 7200, "wait": 5400, "keep": 90}),
        ({"unattended": timedelta(days=1), "timeout": 0.5}, {"unattended": 86_400, "timeout": 1}),
        ({"env": {"RATE": 0.1, "STEPS": 3, "DATA": Path("a")}}, {"env": {"RATE": "0.1", "STEPS": "3", "DATA": "a"}}),
        ({"command": ["train", Path("a.py"), 10]}, {"command": ["train", "a.py", "10"]}),
        ({"command": "echo 'a  b' $HOME"}, {"command": ["echo", "a  b", "$HOME"]}),
        # The names of variables are no fields.
        ({"env": {"file": "a"}}, {"env": {"file": "a"}}),
    ],
)
def test_requests(given: dict[str, Any], sent: dict[str, Any]) -> None:
    assert encode_request(given) == sent


@pytest.mark.parametrize(
    ("given", "cause"),
    [
        ({"duration": "2 months"}, "no length of time"),
        ({"timeout": "500ms"}, "no length of time"),
        ({"wait": "1h30"}, "no length of time"),
        ({"env": {"HF_TOKEN": None}}, r"env\['HF_TOKEN'\] is None"),
        ({"command": "make && make test"}, "no shell runs"),
        ({"command": "echo 'a"}, "cannot be split"),
    ],
)
def test_what_would_mean_something_else_is_refused(given: dict[str, Any], cause: str) -> None:
    with pytest.raises(UsageError, match=cause):
        encode_request(given)


def test_a_path_object_among_the_files_is_read(tmp_path: Path) -> None:
    (tmp_path / "a").write_text("ü")
    assert encode_request({"files": {"a": tmp_path / "a"}}) == {"files": {"a": "w7w="}}


def test_the_numbers_of_tasks_are_read_as_the_server_reads_them() -> None:
    assert task_numbers("9, 1,0-20:10,2-3") == [0, 1, 2, 3, 9, 10, 20]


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
