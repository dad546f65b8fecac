"""The program behind `make release-check`.

`parts`, `status`, `plan`, `environment` and `report` decide, and do no I/O. `sitting` runs the parts with the help of
`clone`, `process` and `guard`, and `store` keeps their results. `figures` collects what the benchmarks measured.
"""


class CheckError(Exception):
    """The check cannot go on. The message says why, and what to do."""
