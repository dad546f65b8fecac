"""The exceptions. Those of the server have one class for each exit code of `iono`."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

if TYPE_CHECKING:
    from . import types


class Error(Exception):
    """The base of all exceptions of this package, and a failure without a class of its own."""

    code: ClassVar[str] = "failed"
    """The name of the class in the JSON of `iono`."""

    def __init__(self, message: str, hint: str | None = None) -> None:
        super().__init__(message, hint)
        self.message = message
        """What failed, and why."""
        self.hint = hint
        """What to do about it."""

    def __str__(self) -> str:
        return self.message if self.hint is None else f"{self.message}\nhint: {self.hint}"


class UsageError(Error):
    """An argument is wrong or missing."""

    code = "usage"


class SetupError(Error):
    """The program, the configuration or the key is missing or unreadable."""

    code = "setup"


class RpcError(Error):
    """The chain's RPC does not answer or refuses."""

    code = "rpc"


class RefusedError(Error):
    """A contract has refused the transaction."""

    code = "refused"


class FundsError(Error):
    """The client's limit, the tokens or the ether are not enough."""

    code = "funds"


class NotFoundError(Error):
    """There is no such lease, job, service or file."""

    code = "not_found"


class ProviderError(Error):
    """The provider does not answer, or refuses."""

    code = "provider"


class TimedOutError(Error):
    """Something has not happened in time. What was sent stays valid."""

    code = "timeout"


class ManifestError(Error):
    """The manifest is not acceptable."""

    code = "manifest"


class NoMatchError(Error):
    """Nobody has bid, or the lease has ended before its workload ran."""

    code = "no_match"


class WorkloadError(Error):
    """The workload does not run as its manifest says."""

    code = "workload"


class ServerError(Error):
    """The connection to the client's `iono serve` has broken, or that has ended."""


class JobFailedError(Error):
    """A task of a job has failed, or the job has ended before all of its tasks had run."""

    def __init__(self, message: str, hint: str | None, job: types.Job) -> None:
        super().__init__(message, hint)
        # `pickle` calls the class with these, as when the exception leaves a worker process.
        self.args = (message, hint, job)
        self.job = job
        """The job's last state, with its failed tasks and its cost."""


class CommandFailedError(Error):
    """A command in a lease has ended with another code than 0."""

    def __init__(self, message: str, hint: str | None, result: types.Executed) -> None:
        super().__init__(message, hint)
        self.args = (message, hint, result)
        self.result = result
        """The command's exit code and output."""


_CLASSES_BY_CODE = {
    error_class.code: error_class
    for error_class in (
        UsageError,
        SetupError,
        RpcError,
        RefusedError,
        FundsError,
        NotFoundError,
        ProviderError,
        TimedOutError,
        ManifestError,
        NoMatchError,
        WorkloadError,
    )
}


def error_from_json(error: types.Failure) -> Error:
    """Returns the exception for an error that `iono` has written."""
    error_class = _CLASSES_BY_CODE.get(error["code"], Error)
    return error_class(error["message"], error.get("hint"))
