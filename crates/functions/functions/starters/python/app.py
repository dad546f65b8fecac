"""Greets the name in the input. Every call gets a fresh instance.

To read a secret, and to make a request to a host that function.yaml declares:

    import json, os  # all imports belong at the top, since the build bundles only those
    from fetch import fetch

    key = os.environ["API_KEY"]  # inside run()
    status, body = fetch("https://api.example.com/price", headers={"X-Api-Key": key})
    price = json.loads(body)["price"]
"""

import wit_world
from componentize_py_types import Err


class WitWorld(wit_world.WitWorld):
    def run(self, input: bytes) -> bytes:
        name = input.decode(errors="replace").strip()
        if not name:
            # Err is the call's error message. Any other exception is a crash.
            raise Err("the input is empty; send a name")
        return f"Hello, {name}!".encode()
