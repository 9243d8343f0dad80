# SPDX-License-Identifier: MIT
"""The marker `consul_simulation`, in a separate pytest process."""

import json
import os
import pty
import re
import shlex
import subprocess
import sys
from contextlib import suppress

import pytest

FRAGILE = """
import asyncio, logging, os, pytest

@pytest.mark.consul_simulation(seeds=range(50))
async def test_writes(sim, key):
    import consul  # This also imports urllib3, which opens a socket.

    async def write():
        while True:
            consul.Consul().kv.put(key, "v")
            await asyncio.sleep(5)

    print("output of seed", sim.seed)
    logging.warning("log of seed %d", sim.seed)
    with open("runs", "a") as runs:
        runs.write(f"{sim.seed} ")
    if os.path.exists("fixed"):
        return consul.Consul().kv.get(key)
    sim.spawn(write())
    await sim.random_faults(seconds=120)
"""

FIXTURES = """
import ctypes, logging, os, pytest, warnings

pytestmark = pytest.mark.consul_simulation(servers=1, seeds=range(4), allow_inconclusive=True)

def test_fresh(sim, tmp_path, caplog, capfd, monkeypatch, recwarn):
    (tmp_path / "data").mkdir()
    assert "SET" not in os.environ
    monkeypatch.setenv("SET", "1")
    logging.warning("once")
    print("once")
    warnings.warn("once")
    assert (caplog.messages, capfd.readouterr().out, len(recwarn)) == (["once"], "once\\n", 1)

@pytest.fixture
def shared(tmp_path):
    return tmp_path / "data"

def test_shared(sim, shared, tmp_path):
    shared.mkdir()
    ctypes.CDLL(None).usleep(50_000)
    (tmp_path / "data").rmdir()

def test_warns(sim):
    if sim.seed == 2:
        warnings.warn("in one seed", FutureWarning)

def test_skips(sim):
    pytest.skip("not today")

def test_xfails(sim):
    pytest.xfail("known")

@pytest.mark.xfail(raises=AssertionError, strict=True)
def test_marked_xfail(sim):
    assert sim.seed != 2

def test_fails_before_a_skip(sim):
    assert sim.seed > 0
    pytest.skip()

@pytest.mark.filterwarnings("error")
def test_unraisable(sim):
    type("Broken", (), {"__del__": lambda self: 1 / 0})()

@pytest.mark.timeout(1)
def test_times_out(sim):
    while True: pass
"""

SIMPLE = """
import pytest, urllib.request

@pytest.mark.consul_simulation(servers=1, seeds=range(4))
async def test_it(sim):
    urllib.request.urlopen("http://localhost:8500/v1/status/leader")
    secret = f"value {sim.seed}"
    sim.sometimes("seed 2", lambda: sim.seed == 2)
    if sim.seed == 2:
        %s
    if sim.seed == 4:
        raise ValueError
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


def test_a_failure_is_reported_reproduced_and_remembered(pytester, monkeypatch):
    def run(*arguments):
        (pytester.path / "runs").write_text("")
        result = pytester.runpytest_subprocess(*arguments)
        return result, (pytester.path / "runs").read_text().split()

    monkeypatch.setenv("FAKE_CONSUL_REPORTS", str(pytester.path))
    monkeypatch.delenv("FAKE_CONSUL_CACHE", raising=False)
    plugin = "import pytest\n@pytest.fixture\ndef key(): return 'k'"
    pytester.makepyfile(FRAGILE.replace("50", "4"), keys=plugin)
    first, _ = run("-p", "keys", ".")
    first.stdout.fnmatch_lines(["*Consul().kv.put*", "E *Run * failed after*", "E *Timeline:"])
    first.stdout.no_fnmatch_line("*different course*")
    output = first.stdout.str()
    seed = re.search(r'"seed":(\d+)', output)[1]
    assert re.findall(r"(output|log) of seed (\d+)", output) == [("output", seed), ("log", seed)]

    command = re.search(r"Reproduce it with: (.*) python -m pytest (.*)", output)
    with monkeypatch.context() as patch:
        for assignment in shlex.split(command[1]):
            patch.setenv(*assignment.split("=", 1))
        run(*shlex.split(command[2]))[0].assert_outcomes(failed=1)

    again, seeds = run("-p", "keys")
    again.assert_outcomes(failed=1)
    assert seeds == [seed]
    # The file's name has the seed and the trace.
    assert len(list(pytester.path.glob("*.html"))) == 1

    (pytester.path / "fixed").touch()
    assert [len(run("-p", "keys")[1]) for _ in range(2)] == [5, 4]


def test_fixtures_and_outcomes_work_in_forked_runs(pytester):
    pytester.makepyfile(test_all=FIXTURES)
    result = pytester.runpytest_subprocess("-ra")
    result.assert_outcomes(passed=3, skipped=1, xfailed=2, failed=3)
    result.stdout.fnmatch_lines_random(
        [
            "*test_all.py:*: FutureWarning: in one seed",
            "SKIPPED * test_all.py:*: not today",
            "XFAIL *known",
            "FAILED *test_fails_before_a_skip*",
            "E *PytestUnraisableExceptionWarning*",
            "E *Timeout*",
        ]
    )


@pytest.mark.parametrize(
    "option, line",
    [
        ("--sim-seeds=2", "test_it: 2 seeds, *never true*"),
        ("--sim-seeds=3-4", "E *Run 2 failed*"),
        ("--sim-time=1h", "E *SEED=4 python -m pytest *"),
    ],
)
def test_an_option_replaces_the_seeds(pytester, option, line):
    pytester.makepyfile(SIMPLE % "pass")
    pytester.runpytest_subprocess(option).stdout.fnmatch_lines([line])


def test_no_seed_starts_after_the_time_budget(pytester):
    pytester.makepyfile(SIMPLE.replace("servers=1", "parallel=False") % "pass")
    pytester.runpytest_subprocess("--sim-time=0").stdout.fnmatch_lines(["test_it: 1 seed, *"])


@pytest.mark.parametrize(
    "statement, options, result",
    [("assert False", ["--pdb"], "1 failed"), ("breakpoint()", [], "1 passed")],
)
def test_the_debugger_starts_once_and_sees_the_variables(pytester, statement, options, result):
    pytester.makepyfile(SIMPLE % statement)
    output = pytester.run(sys.executable, "-m", "pytest", *options, stdin=b"p secret\nc\n").stdout
    output.fnmatch_lines(["(Pdb) 'value 2'", f"*{result}*"])
    assert output.str().count("(Pdb)") == 2


@pytest.mark.parametrize("command", ["pytest --cov=. --cov-branch", "coverage run -m pytest"])
def test_coverage_includes_all_runs(pytester, command):
    pytester.makepyfile(test_it=SIMPLE % "print()")
    pytester.run(sys.executable, "-m", *command.split()).assert_outcomes(passed=1)
    pytester.run(sys.executable, "-m", "coverage", "json", "--include=test_it.py")
    report = json.loads((pytester.path / "coverage.json").read_text())
    assert report["files"]["test_it.py"]["missing_lines"] == [11]


def test_coverage_does_not_change_the_order_of_threads(pytester):
    program = pytester.makepyfile("""
        import concurrent.futures, consul, fake_consul

        def body(sim):
            with concurrent.futures.ThreadPoolExecutor() as pool:
                list(pool.map(lambda key: consul.Consul().kv.get(key), "abcd"))

        print(fake_consul.simulate(body).traces)
    """)
    (traces,) = pytester.runpython(program).outlines
    assert pytester.run(sys.executable, "-m", "coverage", "run", program).outlines == [traces]


def test_a_terminal_shows_the_progress(pytester):
    pytester.makepyfile(test_it=SIMPLE % "pass")
    reader, writer = pty.openpty()
    output = b""
    with subprocess.Popen([sys.executable, "-m", "pytest"], stdout=writer), suppress(OSError):
        os.close(writer)
        while part := os.read(reader, 4096):
            output += part
    os.close(reader)
    assert b" 0 of 4 runs" in output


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
