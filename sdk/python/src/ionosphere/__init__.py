"""Rent containers and GPUs, and run jobs and services on Ionosphere.

    with ionosphere.Client(limit=5) as cloud:
        job = cloud.run("python:3.13", ["python", "train.py"], gpu="h100", inputs=["."], outputs="results")
        for line in job.logs():
            print(line)

A client starts the program `iono`, which has the key and speaks the protocol. Answers are dictionaries, whose fields
`ionosphere.types` describes. Amounts are in whole tokens. The logger `ionosphere` gets warnings, and at the level
INFO the progress of jobs.
"""

from . import types
from ._async import AsyncClient, AsyncJob, AsyncLease, AsyncService
from ._client import Client, ClientOptions
from ._job import Job, Task
from ._lease import Lease
from ._service import Service
from .errors import (
    CommandFailedError,
    Error,
    FundsError,
    JobFailedError,
    ManifestError,
    NoMatchError,
    NotFoundError,
    ProviderError,
    RefusedError,
    RpcError,
    ServerError,
    SetupError,
    TimedOutError,
    UsageError,
    WorkloadError,
)

__all__ = [
    "AsyncClient",
    "AsyncJob",
    "AsyncLease",
    "AsyncService",
    "Client",
    "ClientOptions",
    "CommandFailedError",
    "Error",
    "FundsError",
    "Job",
    "JobFailedError",
    "Lease",
    "ManifestError",
    "NoMatchError",
    "NotFoundError",
    "ProviderError",
    "RefusedError",
    "RpcError",
    "ServerError",
    "Service",
    "SetupError",
    "Task",
    "TimedOutError",
    "UsageError",
    "WorkloadError",
    "types",
]
