"""A job outlives the script that has started it, and any other process can find it."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from market import IMAGE, PROGRAM, SMALL, TIMEOUT_SECONDS, iono, wait_until

import ionosphere

# It trains until the test makes the file `go`.
TRAINING = "echo epoch 1; until [ -e /dev/shm/go ]; do sleep 0.2; done; echo epoch 2; echo weights > model/file"


def start_script(lines: str, **variables: str) -> subprocess.Popen[str]:
    script = f"import ionosphere\ncloud = ionosphere.Client(limit=20, program={PROGRAM!r})\n{lines}"
    command = [sys.executable, "-u", "-c", script]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env={**os.environ, **variables})


def output_of(script: subprocess.Popen[str]) -> str:
    printed, _ = script.communicate(timeout=TIMEOUT_SECONDS)
    assert script.returncode == 0
    return printed


def launch(name: str, option: str) -> int:
    """Returns the number of the job's lease when its script has ended."""
    arguments = f"{IMAGE!r}, ['sh', '-c', {TRAINING!r}], name={name!r}, outputs='model', {option}, **{SMALL!r}"
    output_of(start_script(f"cloud.run({arguments})"))
    [lease] = iono("ps")
    return lease["lease"]


def let_training_end(cloud: ionosphere.Client, lease: int) -> None:
    cloud.lease(lease).exec("touch /dev/shm/go")


def another_computer() -> str:
    """A home with the same key and network, which knows no job and no lease."""
    home = Path("other-home").absolute()
    shutil.copytree(os.environ["IONO_HOME"], home, ignore=shutil.ignore_patterns("jobs", "serve", "leases"))
    return str(home)


def test_one_process_launches_a_second_follows_and_another_computer_gets_the_model(cloud: ionosphere.Client) -> None:
    lease = launch("train", "detach=True")
    follower = start_script("for line in cloud.job('train').logs(): print(line)")
    assert follower.stdout.readline() == "epoch 1\n"
    assert cloud.job("train").status()["state"] == "detached"
    let_training_end(cloud, lease)
    assert output_of(follower) == "epoch 2\n"
    assert not Path("model/file").exists()

    fetch = "job = cloud.job('train')\ncost = job.wait()['cost']\nprint(cost, (job.outputs / 'file').read_text())"
    cost, model = output_of(start_script(fetch, IONO_HOME=another_computer())).split()
    assert model == "weights"
    [on_chain] = [listed["cost"] for listed in iono("ps", "--all") if listed["lease"] == lease]
    assert cost == on_chain == cloud.job("train").status()["cost"] == cloud.jobs()[-1]["cost"]
    wait_until(lambda: cloud.job("train").status()["ended"]["are_outputs_gone"])
    with pytest.raises(ionosphere.NotFoundError, match="has succeeded"):
        cloud.job("train").wait()


def test_an_unattended_job_starts_before_its_script_ends_and_two_processes_wait(cloud: ionosphere.Client) -> None:
    lease = launch("tune", "unattended='1h'")
    lines = "job = cloud.job('tune')\nprint(next(job.logs()))\nprint(job.wait()['state'], *job.logs())"
    waiters = [start_script(lines) for _ in range(2)]
    assert [waiter.stdout.readline() for waiter in waiters] == ["epoch 1\n"] * 2
    let_training_end(cloud, lease)
    assert [output_of(waiter) for waiter in waiters] == ["done epoch 1 epoch 2\n"] * 2
    assert Path("model/file").read_text() == "weights\n"


def test_closing_stops_a_job_that_holds_the_limit_for_which_an_unattended_one_waits() -> None:
    cloud = ionosphere.Client(limit=20, program=PROGRAM)
    attended = cloud.run(IMAGE, ["sh", "-c", "echo begun; sleep 1000"], **SMALL)
    assert next(attended.logs()) == "begun"
    cloud.run(IMAGE, ["sleep", "5"], name="later", unattended="1h", **SMALL)
    cloud.close()
    with ionosphere.Client(limit=20, program=PROGRAM) as cloud:
        assert cloud.job(attended.id).status()["state"] == "stopped"
        assert cloud.job("later").wait()["state"] == "done"


def test_a_limit_that_shortens_a_detached_job_gives_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    with ionosphere.Client(limit=1, program=PROGRAM) as cloud:
        cloud.run(IMAGE, ["sleep", "1000"], detach=True, duration="20d", **SMALL).cancel()
    assert "a detached job is stopped then" in caplog.text


def test_a_detached_job_gets_its_whole_time_if_the_limit_pays_for_it_at_the_bid(
    caplog: pytest.LogCaptureFixture,
) -> None:
    with ionosphere.Client(limit=2, program=PROGRAM) as cloud:
        job = cloud.run(IMAGE, ["sleep", "1000"], detach=True, duration="2d", **SMALL)
        [lease] = iono("ps")
        job.cancel()
    assert lease["seconds_left"] > 47 * 3600
    assert "is stopped then" not in caplog.text
