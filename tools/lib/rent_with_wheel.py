"""Rents a web server through the installed library, with the `iono` on the PATH, and prints what it answers.

    rent_with_wheel.py IMAGE
"""

import subprocess
import sys

import ionosphere

with ionosphere.Client(limit=20, program="iono") as cloud:
    with cloud.rent(sys.argv[1], cpus=0.25, memory="64m", disk="128m", port=8080) as lease:
        # Unlike Python, curl knows that every name below `localhost` is this machine.
        subprocess.run(["curl", "--fail", "--silent", "--show-error", "--max-time", "60", str(lease.url)], check=True)
