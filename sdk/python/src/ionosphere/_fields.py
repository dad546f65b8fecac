"""The fields of requests that take more than JSON has. Both `_encoding` and the generator of `types` go by these."""

import os
from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal

Number = str | int | float | Decimal
"""A number such as an amount of whole tokens: `5`, `0.25` or `"0.25"`."""
LocalPath = str | os.PathLike[str]
"""A path on this machine. A relative one starts at the current directory."""
LocalPaths = Sequence[LocalPath]
Content = str | bytes
"""What a file has. Text is written as UTF-8."""
Contents = Mapping[str, Content]
Tasks = int | Iterable[int] | str
"""The tasks of an array: their count, their numbers, or a text such as `"1,5,7-9"`."""

# The server takes these numbers as text, so that nothing is rounded.
NUMBER_FIELDS = frozenset({"budget", "daily_limit", "deposit", "max_rate", "replicas", "vault_deposit"})
# The server stays in the directory in which it was started, so these paths are sent as absolute ones.
ABSOLUTE_PATH_FIELDS = frozenset({"directory", "file", "local"})
# A job's paths stay relative to its `directory`, since they also name places in the container.
JOB_PATH_FIELDS = frozenset({"build", "checkpoint", "inputs", "outputs", "until_output"})
# These map names to contents, which are sent in Base64.
CONTENT_FIELDS = frozenset({"attachments", "files"})
# These have a request of their own.
NESTED_FIELDS = frozenset({"manifest", "renew", "snapshots"})
