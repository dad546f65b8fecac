"""The program of test_endings.py. It has a job and a lease, and its argument says how it goes on."""

import os
import signal
import sys

from market import IMAGE, PROGRAM, SMALL, shell

import ionosphere

SAVES_WHEN_STOPPED = "trap 'echo saved > results/note; exit 1' TERM; echo begun; while :; do sleep 0.2; done"


def rent(cloud: ionosphere.Client) -> ionosphere.Job:
    job = cloud.run(IMAGE, shell(SAVES_WHEN_STOPPED), outputs="results", budget=2, **SMALL)
    cloud.rent(IMAGE, **SMALL)
    next(job.logs())
    return job


def wait_for_the_test() -> None:
    print("ready", flush=True)
    sys.stdin.readline()


# Whoever has started the tests in the background has turned this off.
signal.signal(signal.SIGINT, signal.default_int_handler)
ending = sys.argv[1]
if ending == "forget":
    rent(ionosphere.Client(limit=5, program=PROGRAM))
    wait_for_the_test()
    sys.exit()

with ionosphere.Client(limit=5, program=PROGRAM) as cloud:
    job = rent(cloud)
    if ending == "raise":
        wait_for_the_test()
        raise RuntimeError("a mistake")
    if ending == "fork" and os.fork() == 0:
        wait_for_the_test()
        os._exit(0)
    if ending == "follow":
        print("ready", flush=True)
    job.wait()
