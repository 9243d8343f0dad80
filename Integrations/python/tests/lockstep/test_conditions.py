# SPDX-License-Identifier: MIT
"""What a condition may return."""

import asyncio
import time
from functools import partial

import pytest

from fake_consul import SimulationFailed, simulate

run = partial(simulate, servers=1, allow_inconclusive=True)


class Lease:
    def __init__(self):
        self.end = time.monotonic() + 5

    def check_valid(self):
        assert time.monotonic() < self.end, "expired"

    def check_expired(self):
        assert time.monotonic() >= self.end, "still valid"

    async def check_expired_async(self):
        self.check_expired()

    def raise_if_expired(self):
        if time.monotonic() >= self.end:
            raise AssertionError("expired")

    def raise_if_negative(self):
        if self.end < 0:
            raise ValueError("negative")

    def get(self):
        """Has the name of a method of `dict`."""
        assert self.end

    def holder(self):
        assert self.end
        if self.end < 0:
            return True

    def forget_return(self):
        self.end.is_integer()


@pytest.mark.parametrize(
    "method, condition",
    [
        ("always", lambda: [False, False]),
        ("always", lambda: None),
        ("always", lambda: {}.get("web")),
        ("always", Lease().forget_return),
        ("sometimes", lambda: "false"),
        ("sometimes", Lease().holder),
        ("eventually", lambda: Lease().holder()),
        ("eventually", lambda: asyncio.sleep(0, 2)),
    ],
)
def test_another_result_than_a_boolean_is_an_error(method, condition):
    async def body(sim):
        if method == "eventually":
            await sim.eventually("x", condition, within=1)
        else:
            getattr(sim, method)("x", condition)

    with pytest.raises(SimulationFailed, match="not a Boolean"):
        run(body)


@pytest.mark.parametrize(
    "bind",
    [
        lambda lease: lease.check_valid,
        lambda lease: lease.raise_if_expired,
        lambda lease: lambda: lease.check_valid(),
        lambda lease: partial(Lease.check_valid, lease),
    ],
)
def test_an_invariant_holds_until_its_assertion_fails(bind):
    async def body(sim):
        sim.always("positive", Lease().raise_if_negative)
        sim.always("valid", bind(Lease()))
        await asyncio.sleep(10)

    with pytest.raises(SimulationFailed, match=r'after 5\..*"valid" was violated .*: expired'):
        run(body)


@pytest.mark.parametrize("check", ["check_expired", "check_expired_async"])
def test_eventually_waits_until_the_assertions_pass(check):
    async def body(sim):
        sim.sometimes("expired", Lease().check_expired)
        await sim.eventually("first", getattr(Lease(), check), within=6)
        await sim.eventually("second", getattr(Lease(), check), within=4)

    with pytest.raises(SimulationFailed, match='"second" was still false .*: still valid'):
        run(body)
