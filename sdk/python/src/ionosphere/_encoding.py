"""Turns Python's values into those of requests."""

import base64
import operator
import os
import shlex
from collections.abc import Mapping
from decimal import Decimal
from pathlib import Path
from typing import Any

from ._durations import whole_seconds
from ._fields import (
    ABSOLUTE_PATH_FIELDS,
    CONTENT_FIELDS,
    DURATION_FIELDS,
    JOB_PATH_FIELDS,
    LIST_FIELDS,
    NESTED_FIELDS,
    NUMBER_FIELDS,
    VALUE_FIELDS,
    Content,
    Number,
    Tasks,
    Word,
    Words,
)
from .errors import UsageError

SHELL_OPERATORS = frozenset({"&&", "||", "|", ";", "<", ">", ">>"})


def encode_request(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Returns what `json` can write. A field that is `None` gets the server's default."""
    return {name: _encode_field(name, value) for name, value in fields.items() if value is not None}


def _encode_field(name: str, value: Any) -> Any:
    if name in LIST_FIELDS and isinstance(value, str | os.PathLike):
        value = [value]
    if name == "command":
        return command_words(value)
    if name in NUMBER_FIELDS:
        return number_text(value)
    if name in DURATION_FIELDS:
        return whole_seconds(value)
    if name in VALUE_FIELDS:
        return {key: _word(f"{name}[{key!r}]", item) for key, item in value.items()}
    if name in ABSOLUTE_PATH_FIELDS:
        return os.path.abspath(os.path.expanduser(value))
    if name in JOB_PATH_FIELDS and name in LIST_FIELDS:
        return [os.path.expanduser(path) for path in value]
    if name in JOB_PATH_FIELDS:
        return os.path.expanduser(value)
    if name in CONTENT_FIELDS:
        return {os.fspath(path): _base64(content) for path, content in value.items()}
    if name in NESTED_FIELDS and isinstance(value, Mapping):
        return encode_request(value)
    return _plain(value)


def _plain(value: Any) -> Any:
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, Mapping):
        return {key: _plain(item) for key, item in value.items()}
    if isinstance(value, list | tuple | range):
        return [_plain(item) for item in value]
    return value


def command_words(command: Words) -> list[str]:
    if not isinstance(command, str):
        return [_word("a word of the command", word) for word in command]
    try:
        words = shlex.split(command)
    except ValueError as error:
        raise UsageError(f"the command cannot be split into words: {error}") from None
    if operator_word := next((word for word in words if word in SHELL_OPERATORS), None):
        raise UsageError(f"no shell runs the command, so `{operator_word}` has no effect", 'pass ["sh", "-c", COMMAND]')
    return words


def _word(what: str, value: Word | None) -> str:
    # It mostly comes from `os.environ.get`, and would arrive as the text "None".
    if value is None:
        raise UsageError(f"{what} is None")
    return os.fspath(value) if isinstance(value, os.PathLike) else str(value)


def number_text(number: Number) -> str:
    """Writes a number without an exponent. A float keeps the digits with which Python prints it."""
    if isinstance(number, str):
        return number
    return format(Decimal(str(number)), "f")


def content_bytes(content: Content) -> bytes:
    if isinstance(content, os.PathLike):
        return Path(content).expanduser().read_bytes()
    return content.encode() if isinstance(content, str) else content


def _base64(content: Content) -> str:
    return base64.b64encode(content_bytes(content)).decode()


def _task_number(task: Any) -> int:
    try:
        return operator.index(task)
    except TypeError:
        hint = "pass the length of your list, and let the command choose its entry by the variable IONO_TASK"
        raise UsageError(f"tasks are whole numbers, and {task!r} is none", hint) from None


def task_ranges(tasks: Tasks) -> str:
    """Writes the tasks of an array as the server takes them, such as `1,5,7-9`."""
    if isinstance(tasks, str):
        return tasks
    numbers = range(tasks) if isinstance(tasks, int) else sorted(set(map(_task_number, tasks)))
    if not numbers:
        raise UsageError("an array needs at least one task")

    spans: list[range] = []
    for number in numbers:
        if spans and spans[-1].stop == number:
            spans[-1] = range(spans[-1].start, number + 1)
        else:
            spans.append(range(number, number + 1))
    return ",".join(str(span[0]) if len(span) == 1 else f"{span[0]}-{span[-1]}" for span in spans)


def task_numbers(ranges: str) -> list[int]:
    """Reads the tasks of an array as the server writes them. `0-99:10` is every tenth."""
    numbers: set[int] = set()
    for part in ranges.split(","):
        span, _, step = part.partition(":")
        first, _, last = span.partition("-")
        numbers.update(range(int(first), int(last or first) + 1, int(step or 1)))
    return sorted(numbers)
