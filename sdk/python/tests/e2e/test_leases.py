"""Leases, services, and what the market and the costs say."""

import asyncio
from decimal import Decimal
from pathlib import Path

import pytest
from market import IMAGE, PROGRAM, SMALL, iono, open_leases, shell, wait_until

import ionosphere

HELLO_MANIFEST = (Path(__file__).parents[4] / "examples/hello.yaml").read_text()


def test_commands_and_copies(cloud: ionosphere.Client) -> None:
    Path("data").mkdir()
    Path("data/a b").write_bytes(b"\xff\x00")
    with cloud.rent(IMAGE, **SMALL) as lease:
        lease.upload("data", "/tmp/")
        assert lease.read("/tmp/data/a b") == b"\xff\x00"
        lease.write("/tmp/data/ü&?", "text")
        lease.download("/tmp/data", Path("copy"))
        assert Path("copy/ü&?").read_text() == "text"

        with pytest.raises(ionosphere.CommandFailedError, match="broken"):
            lease.exec(shell("echo broken >&2; exit 7"))
        assert lease.exec(["false"], check=False)["exit_code"] == 1
        # The end of the block does not mind this.
        iono("close", str(lease.id))


def test_logs_events_extension_and_update(cloud: ionosphere.Client) -> None:
    with cloud.rent(manifest={"text": HELLO_MANIFEST}) as lease:
        assert lease.url is not None
        assert next(lease.logs(follow=True)) in lease.logs()
        assert next(lease.events(follow=True)) in lease.events()

        left = Decimal(cloud.spending()["left"])
        lease.extend(3600)
        assert Decimal(cloud.spending()["left"]) < left

        Path("new.yaml").write_text(HELLO_MANIFEST.replace("hello-ionosphere", "second"))
        lease.update(file="new.yaml")
        assert "second" in lease.exec(["env"])["stdout"]
    assert cloud.costs(by="day")["rows"]


def test_a_lease_whose_task_is_cancelled_is_closed() -> None:
    async def cancel_an_order() -> None:
        async with ionosphere.AsyncClient(limit=5, program=PROGRAM) as cloud:
            renting = asyncio.create_task(cloud.rent(IMAGE, **SMALL))
            while not await cloud.leases():
                await asyncio.sleep(0.05)
            if not renting.cancel():
                await renting.result().close()
            await asyncio.to_thread(wait_until, lambda: not open_leases())

    asyncio.run(cancel_an_order())


def test_only_a_lease_that_is_not_temporary_outlives_its_client() -> None:
    with ionosphere.Client(limit=5, program=PROGRAM) as cloud:
        cloud.rent(IMAGE, **SMALL)
        kept = cloud.rent(IMAGE, temporary=False, **SMALL)
    with ionosphere.Client(limit=0, program=PROGRAM) as cloud:
        assert [listed["lease"] for listed in cloud.leases()] == [kept.id]
        cloud.lease(kept.id).close()


def test_a_service_starts_and_ends(cloud: ionosphere.Client) -> None:
    service = cloud.up("hello", manifest={"text": HELLO_MANIFEST}, daily_limit=5, deposit=18, max_rate=0.5)
    try:
        assert [listed["name"] for listed in cloud.services()] == ["hello"]
        assert next(service.logs(follow=True))
        assert service.add_api_key("ann")["api_key"]
        assert service.api_keys()["labels"] == ["ann"]
        assert service.remove_api_key("ann")["labels"] == []
        service.scale(1)
    finally:
        cloud.service("hello").down()


def test_the_market_is_read_without_spending(cloud: ionosphere.Client) -> None:
    assert cloud.market()["providers"]
    assert cloud.quote(IMAGE, **SMALL)
    assert "ssh" in [template["name"] for template in cloud.templates()]
    assert cloud.spending()["left"] == "20"
