"""The fields of requests that take more than JSON has. Both `_encoding` and the generator of `types` go by these."""

import os
from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from decimal import Decimal

Number = str | int | float | Decimal
"""A number such as an amount of whole tokens: `5`, `0.25` or `"0.25"`."""
Duration = int | float | timedelta | str
"""A length of time: seconds, a `timedelta`, or a text such as `"2h"` or `"1h30m"`."""
LocalPath = str | os.PathLike[str]
"""A path on this machine. A relative one starts at the current directory, and `~` is the home folder."""
LocalPaths = LocalPath | Sequence[LocalPath]
Word = Number | os.PathLike[str]
"""An argument, or the value of a variable. It is sent as `str` writes it."""
Words = str | Sequence[Word]
"""A list, or its only entry. A command in one text is split as a shell would, but no shell runs it."""
Values = Mapping[str, Word]
Content = str | bytes | os.PathLike[str]
"""What a file has, or a path object that names the file to read. Text is written as UTF-8."""
Contents = Mapping[str, Content]
Tasks = int | Iterable[int] | str
"""The tasks of an array: their count, their numbers, or a text such as `"1,5,7-9"`."""

# The server takes these numbers as text, so that nothing is rounded.
NUMBER_FIELDS = frozenset({"budget", "daily_limit", "deposit", "max_rate", "replicas", "vault_deposit"})
DURATION_FIELDS = frozenset(
    {"checkpoint_every", "duration", "every", "idle", "keep", "seconds", "stop_grace", "timeout", "unattended", "wait"}
)
# These map names to texts.
VALUE_FIELDS = frozenset({"env", "parameters"})
# These are lists, for which a single entry can stand.
LIST_FIELDS = frozenset({"exclude", "include", "inputs"})
# The server stays in the directory in which it was started, so these paths are sent as absolute ones.
ABSOLUTE_PATH_FIELDS = frozenset({"directory", "file", "local"})
# A job's paths stay relative to its `directory`, since they also name places in the container.
JOB_PATH_FIELDS = frozenset({"build", "checkpoint", "inputs", "outputs", "until_output"})
# These map names to contents, which are sent in Base64.
CONTENT_FIELDS = frozenset({"attachments", "files"})
# These have a request of their own.
NESTED_FIELDS = frozenset({"manifest", "renew", "snapshots"})
