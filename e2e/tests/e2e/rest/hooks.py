"""What schemathesis needs to know about `iono serve`."""

import os

import schemathesis

# With random values of these, the server would connect to other hosts, or listen on other addresses.
ADDRESS_FIELDS = ["listen", "domain", "snapshots"]


@schemathesis.hook
def before_call(_context: object, case: schemathesis.Case, _options: object) -> None:
    if not isinstance(case.body, dict):
        return
    for field in ADDRESS_FIELDS:
        case.body.pop(field, None)
    if isinstance(case.body.get("image"), str):
        case.body["image"] = os.environ["IMAGE"]


@schemathesis.check
def no_crash(_context: object, response: schemathesis.Response, _case: schemathesis.Case) -> None:
    """502 is the described answer when a provider cannot be reached. A request that panics says that it broke off."""
    assert response.status_code < 500 or response.status_code == 502, f"the status is {response.status_code}"
    assert b"broke off" not in response.content, "the request has panicked"
