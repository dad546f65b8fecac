"""Runs a task on the second node of a spread job."""

import os

import ray


@ray.remote(resources={"node:100.96.1.1": 0.01})
def square(number: int) -> str:
    return f"rank {os.environ['IONO_RANK']} gives {number * number}"


print(ray.get(square.remote(7)))
