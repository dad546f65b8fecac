"""The job of the part `python`, with the machine that `iono_e2e::jobs::run` rents. Arguments: `iono` and the image."""

import sys

import ionosphere

program, image = sys.argv[1:]
with ionosphere.Client(limit=5, program=program) as cloud:
    job = cloud.run(image, ["sh", "-c", "true"], cpus=0.25, memory="64m", disk="32m")
    for line in job.logs():
        print(line)
