"""Buckets and snapshots. The key needs a vault for these."""

from pathlib import Path

import pytest
from market import IMAGE, SMALL, iono, shell

import ionosphere

NOTES = f"""name: notes
services:
  web:
    image: '{IMAGE}'
    ports: [8080]
    cpus: 0.25
    mem_limit: 64m
    storage_opt: {{size: 64m}}
    volumes: ['data:/data']
volumes: {{data: {{x-size: 16m}}}}
"""


def test_a_job_reads_and_writes_a_bucket(cloud: ionosphere.Client) -> None:
    Path("numbers").write_text("1\n2\n3\n")
    iono("storage", "put", "numbers", "work/set/")
    command = shell("wc -l < set/numbers > results/count")
    job = cloud.run(IMAGE, command, inputs=["iono://work/set"], outputs="iono://work/results", **SMALL)
    assert job.wait()["bucket"] == "iono://work/results"
    iono("storage", "get", "work/results/count", "count")
    assert Path("count").read_text().strip() == "3"


def test_a_lease_starts_from_a_snapshot(cloud: ionosphere.Client) -> None:
    with cloud.rent(manifest={"text": NOTES}, duration=3600) as first:
        first.write("/data/note", "kept")
        taken = first.snapshot(hook="echo dumped > /data/dump")
    assert (taken["snapshot"], taken["volumes"]) == ("notes/1", ["web/0/data"])
    assert [snapshot["snapshot"] for snapshot in cloud.snapshots()] == ["notes/1"]

    left = cloud.spending()["left"]
    with pytest.raises(ionosphere.NotFoundError, match="has no snapshot notes/2"):
        cloud.rent(manifest={"text": NOTES}, duration=3600, snapshot="notes/2")
    assert cloud.spending()["left"] == left

    with cloud.rent(manifest={"text": NOTES}, duration=3600, snapshot="notes") as second:
        assert second.exec(["cat", "/data/dump", "/data/note"])["stdout"] == "dumped\nkept"
    cloud.remove_snapshot("notes", 1)
    assert cloud.snapshots() == []
