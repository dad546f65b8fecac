"""The results on disk, in RESULTS/COMMIT/PART/START: `log`, `outputs/` and `result.json`.

`result.json` is written last and atomically, so a folder without it is that of an interrupted run. No file is changed
later or names a path, so the results of several machines can be copied into one folder.
"""

import json
from datetime import datetime, timedelta
from pathlib import Path

from . import CheckError, files
from .status import Run, short

RESULT_FILE = "result.json"


def new_run_folder(results: Path, commit: str, part: str, started_at: datetime) -> Path:
    folder = results / short(commit) / part.replace("/", "-") / f"{started_at:%Y%m%dT%H%M%S.%fZ}"
    folder.mkdir(parents=True)
    return folder


def record(run: Run) -> None:
    fields = {
        "part": run.part,
        "commit": run.commit,
        "seed": run.seed,
        "started_at": run.started_at.isoformat(),
        "seconds": run.duration.total_seconds(),
        "exit_code": run.exit_code,
        "machine": run.machine,
    }
    files.sync(run.log)
    files.replace(run.folder / RESULT_FILE, json.dumps(fields, indent=2) + "\n")


def read_run(file: Path) -> Run:
    try:
        fields = json.loads(file.read_text(encoding="utf-8"))
        return Run(
            part=fields["part"],
            commit=fields["commit"],
            seed=fields["seed"],
            started_at=datetime.fromisoformat(fields["started_at"]),
            duration=timedelta(seconds=fields["seconds"]),
            exit_code=fields["exit_code"],
            machine=fields["machine"],
            folder=file.parent,
        )
    except (ValueError, KeyError, TypeError) as error:
        # To skip it could hide a failure.
        raise CheckError(f"{file} is damaged ({error!r}): copy it again, or remove its folder") from error


def load(results: Path) -> list[Run]:
    return [read_run(file) for file in results.glob(f"*/*/*/{RESULT_FILE}")]
