"""Joins the pieces of a job's output into lines."""

import io
from collections import defaultdict
from collections.abc import Iterable, Iterator

from . import types

# A longer line is given out in parts, since a command could write without ever ending one.
MAX_LINE_CHARACTERS = 1 << 20


class _Stream:
    """What one node writes to one of its two streams."""

    def __init__(self) -> None:
        # A carriage return also ends a line, so that progress bars show while they move.
        self._newlines = io.IncrementalNewlineDecoder(None, translate=True)
        self._unfinished = ""

    def add(self, piece: str, is_last: bool = False) -> list[str]:
        text = self._unfinished + self._newlines.decode(piece, is_last)
        *lines, self._unfinished = text.split("\n")
        if self._unfinished and (is_last or len(self._unfinished) >= MAX_LINE_CHARACTERS):
            lines.append(self._unfinished)
            self._unfinished = ""
        return lines


def output_lines(events: Iterable[types.JobEvent]) -> Iterator[str]:
    streams: defaultdict[tuple[int, bool], _Stream] = defaultdict(_Stream)
    for event in events:
        if event["kind"] == "output":
            yield from streams[event["rank"], event["is_stderr"]].add(event["text"])
    for stream in streams.values():
        yield from stream.add("", is_last=True)
