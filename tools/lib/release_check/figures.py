"""Brings what the benchmarks measured in the clone into the checkout."""

import json
from collections.abc import Sequence
from pathlib import Path

from . import files
from .parts import BENCH_PREFIX, CHARTS_FOLDER, FIGURES_FILE
from .status import Run, Status


def figures_by_part(text: str) -> dict[str, object]:
    parts: dict[str, object] = json.loads(text)["parts"]
    return parts


def as_file(parts: dict[str, object]) -> str:
    """Formats the figures as the benchmark does."""
    return json.dumps({"parts": dict(sorted(parts.items()))}, indent=2, ensure_ascii=False) + "\n"


def measured_in(run: Run, committed: dict[str, object]) -> object | None:
    """Returns the figures of a run, also of one that missed a bound. One that broke off has none."""
    name = run.part.removeprefix(BENCH_PREFIX)
    kept = run.outputs / FIGURES_FILE
    if kept.exists():
        return figures_by_part(kept.read_text(encoding="utf-8")).get(name)
    # Figures of gas can equal the committed ones, and an unchanged file is not kept.
    return committed.get(name) if run.has_passed else None


def collect(statuses: Sequence[Status], committed_text: str, checkout: Path) -> list[str]:
    """Writes the figures of the checked commit. Returns the benchmarks that have none, whose old figures stay."""
    committed = figures_by_part(committed_text)
    collected = figures_by_part((checkout / FIGURES_FILE).read_text(encoding="utf-8"))
    missing = []
    for status in statuses:
        if not status.part.name.startswith(BENCH_PREFIX):
            continue
        figures = measured_in(status.runs[-1], committed) if status.is_at_checked_commit else None
        if figures is None:
            missing.append(status.part.name)
            continue
        collected[status.part.name.removeprefix(BENCH_PREFIX)] = figures
        for chart in (status.runs[-1].outputs / CHARTS_FOLDER).glob("*"):
            files.copy_durably(chart, checkout / CHARTS_FOLDER / chart.name)
    files.replace(checkout / FIGURES_FILE, as_file(collected))
    return missing
