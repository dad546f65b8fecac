"""The process `iono serve --attached`. It closes what is rented and ends as soon as its standard input is closed."""

import importlib.metadata
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path

from .errors import Error, ServerError, SetupError, error_from_json

# The options of the server that are arguments of a client, with the placeholder that a hint may have after one.
CLIENT_OPTION = re.compile(rb"--(limit|token|key|home|passphrase-file|devnet)(?![a-z-])(?: [A-Z]{2,}\b)?")

# A client that is garbage must not end its server, since its jobs and leases may still be in use.
_running: set["Server"] = set()


def _as_argument(option: re.Match[bytes]) -> bytes:
    return b"`" + option[1].replace(b"-", b"_") + b"`"


def find_program() -> str:
    """Prefers the wheel's `iono`. A notebook's kernel often lacks the programs of its environment on the PATH."""
    program = _program_of_wheel() or shutil.which("iono")
    if program is None:
        raise SetupError("the program `iono` is not installed", "install the wheel, or name it with `program=`")
    return program


def _program_of_wheel() -> str | None:
    try:
        files = importlib.metadata.files("ionosphere") or []
    except importlib.metadata.PackageNotFoundError:
        return None
    candidates = [Path(file.locate()) for file in files if file.name == "iono"]
    # `pip install --target` moves programs here after it has recorded their places.
    candidates.append(Path(__file__).parent.parent / "bin" / "iono")
    return next((os.path.realpath(path) for path in candidates if path.is_file()), None)


class Server:
    """A server that has started, with its address and its token."""

    def __init__(self, program: str, options: Sequence[str]) -> None:
        self._parent = os.getpid()
        # A pipe that nobody reads would fill up, and would break while the server ends after a killed interpreter.
        self._stderr = tempfile.TemporaryFile()  # noqa: SIM115
        try:
            self._process = subprocess.Popen(
                [program, "serve", "--attached", "--port=0", "--json", "--quiet", *options],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=self._stderr,
                # Ctrl-C and a closed terminal then reach only the interpreter.
                start_new_session=True,
            )
        except OSError as error:
            self._stderr.close()
            raise SetupError(f"cannot start {program}: {error.strerror}") from None
        _running.add(self)
        try:
            self.url, self.token = self._read_location()
        except BaseException:
            self._process.kill()
            self._release()
            raise

    @property
    def is_open(self) -> bool:
        return self in _running

    @property
    def is_own(self) -> bool:
        """Whether this process has to clean up. A forked child may send requests, and ends nothing by itself."""
        return self.is_open and os.getpid() == self._parent

    def stop(self) -> None:
        """Waits until the server has stopped its jobs and closed its temporary leases. It also does so unwatched."""
        if not self.is_own:
            return
        _running.discard(self)
        self.close_pipe()
        # A child that a C library has forked may still hold the pipe.
        self._process.terminate()
        exit_code = self._process.wait()
        complaints = self._read_stderr()
        self._release()
        # The signal itself ends only a server that has not served a request yet.
        if exit_code not in (0, -signal.SIGTERM):
            message = f"`iono serve` has ended with code {exit_code}, and may have left leases open\n{complaints}"
            raise ServerError(message.strip(), "`iono ps` lists them, and `iono close LEASE` ends their billing")

    def close_pipe(self) -> None:
        if self._process.stdin is not None:
            self._process.stdin.close()

    def _read_location(self) -> tuple[str, str]:
        assert self._process.stdout is not None
        with self._process.stdout as stdout:
            first_line = stdout.readline()
            try:
                location = json.loads(first_line)
                return location["url"], location["token"]
            except (ValueError, KeyError):
                self.close_pipe()
                raise self._failure_at_start(first_line + stdout.read()) from None

    def _failure_at_start(self, stdout: bytes) -> Error:
        try:
            return error_from_json(json.loads(CLIENT_OPTION.sub(_as_argument, stdout))["error"])
        except (ValueError, KeyError):
            return SetupError(f"`iono serve` has not started: {self._read_stderr()}")

    def _read_stderr(self) -> str:
        self._stderr.seek(0)
        return self._stderr.read().decode(errors="replace").strip()

    def _release(self) -> None:
        _running.discard(self)
        self.close_pipe()
        self._process.wait()
        self._stderr.close()


def _close_inherited_pipes() -> None:
    """A worker of `multiprocessing` that held the pipe would keep the server alive after its parent is killed."""
    for server in _running:
        server.close_pipe()


os.register_at_fork(after_in_child=_close_inherited_pipes)
