# SPDX-License-Identifier: MIT
"""The marker `consul_simulation`, in a separate pytest process."""

import re
import shlex

import pytest

FRAGILE = """
import asyncio, consul, pytest

@pytest.mark.consul_simulation(seeds=range(50))
async def test_writes(sim):
    async def write():
        while True:
            consul.Consul().kv.put("k", "v")
            await asyncio.sleep(5)

    print("output of seed", sim.seed)
    sim.spawn(write())
    await sim.random_faults(seconds=120)
"""

CACHED = """
import consul, functools, pytest

@functools.cache
def seeds():
    return set()

@pytest.mark.consul_simulation(seeds=range(2))
async def test_cached(sim):
    seeds().add(sim.seed)
    assert len(seeds()) == 1
"""

MIXED = """
import asyncio, consul, pytest, time

@pytest.fixture
def anyio_backend():
    return "asyncio"

@pytest.mark.{plugin}
async def test_real_time():
    assert time.time() > 1_780_000_000

@pytest.mark.consul_simulation(servers=1)
class TestVirtualTime:
    async def test_unmarked(self, sim, tmp_path):
        await asyncio.sleep(3000)
        assert consul.Consul().kv.put("k", "v")

    @pytest.mark.{plugin}
    async def test_marked(self, sim):
        assert consul.Consul().kv.put("k", "v")

    async def test_failing(self, sim):
        pytest.fail("planted")

    async def test_skipped(self, sim):
        pytest.skip()
"""


def test_a_failure_has_a_traceback_a_timeline_and_a_command_that_repeats_it(pytester, monkeypatch):
    monkeypatch.setenv("FAKE_CONSUL_REPORTS", str(pytester.path))
    pytester.makepyfile(FRAGILE)
    first = pytester.runpytest_subprocess()
    first.stdout.fnmatch_lines(["*Consul().kv.put*", "E *Seed * failed after*", "E *Timeline:"])
    first.stdout.fnmatch_lines(["E *Reproduce it with: PYTHONHASHSEED=*"])
    assert len(re.findall(r"output of seed \d", first.stdout.str())) == 1

    variables, arguments = re.search(
        r"Reproduce it with: (.*) pytest (.*)", first.stdout.str()
    ).groups()
    for assignment in variables.split():
        monkeypatch.setenv(*assignment.split("="))
    pytester.runpytest_subprocess(*shlex.split(arguments)).assert_outcomes(failed=1)
    # The file's name has the seed and the trace.
    assert len(list(pytester.path.glob("*.html"))) == 1


def test_a_failure_that_needs_an_earlier_seed_has_no_command(pytester):
    pytester.makepyfile(CACHED)
    output = pytester.runpytest_subprocess().stdout
    output.fnmatch_lines(["E *does not reproduce this failure in a new process*"])
    output.no_fnmatch_line("*Reproduce it with*")


def test_a_shared_fixture_is_not_set_up_twice(pytester):
    fixture = '@pytest.fixture(scope="session", autouse=True)\ndef database(): pass'
    pytester.makepyfile(CACHED + fixture)
    pytester.runpytest_subprocess().stdout.fnmatch_lines(["E *That command is untested."])


@pytest.mark.parametrize(
    "plugin, options",
    [
        ("asyncio", []),
        ("asyncio", ["--asyncio-mode=auto", "-n2"]),
        ("anyio", ["-p", "no:asyncio", "-o", "anyio_mode=auto"]),
    ],
)
def test_it_works_beside_other_plugins(pytester, plugin, options):
    pytester.makepyfile(MIXED.format(plugin=plugin))
    result = pytester.runpytest_subprocess(*options)
    result.assert_outcomes(passed=3, failed=1, skipped=1)
    result.stdout.fnmatch_lines(["*test_unmarked: 1 seed, 1 request, 0 faults"])
