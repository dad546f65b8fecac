"""What schemathesis needs to know about `iono serve`."""

import os

import schemathesis

# With random values of these, the server would connect to other hosts, or listen on other addresses.
ADDRESS_FIELDS = ["listen", "domain", "snapshots"]
RUNNING_LEASE = int(os.environ["LEASE"])
# The first lease of the market has ended by now.
ENDED_LEASE = 1


@schemathesis.hook
def before_call(_context: object, case: schemathesis.Case, _options: object) -> None:
    if isinstance(case.body, dict):
        stay_on_this_machine(case.body)
    if isinstance(case.path_parameters.get("lease"), int):
        case.path_parameters["lease"] = lease_for(case)


def stay_on_this_machine(body: dict) -> None:
    for field in ADDRESS_FIELDS:
        body.pop(field, None)
    if isinstance(body.get("image"), str):
        body["image"] = os.environ["IMAGE"]


def lease_for(case: schemathesis.Case) -> int:
    """A random number hardly ever names a lease, so half of the requests get the one that runs."""
    chosen = case.path_parameters["lease"]
    # The streams of a running lease have no end, and the lease has to outlast all requests.
    needs_ended_lease = case.path.endswith("/stream") or case.operation.label == "DELETE /v1/leases/{lease}"
    if needs_ended_lease:
        return ENDED_LEASE if chosen == RUNNING_LEASE else chosen
    return RUNNING_LEASE if chosen > 0 and chosen % 2 == 0 else chosen


@schemathesis.check
def no_crash(_context: object, response: schemathesis.Response, _case: schemathesis.Case) -> None:
    """502 is the described answer when a provider cannot be reached. A request that panics says that it broke off."""
    assert response.status_code < 500 or response.status_code == 502, f"the status is {response.status_code}"
    assert b"broke off" not in response.content, "the request has panicked"
