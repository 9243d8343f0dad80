# SPDX-License-Identifier: MIT
"""Processes that run a script or a module, and so have their own modules."""

import importlib
import io
import os
import re
import runpy
import socket
import sys
import time
from contextlib import redirect_stderr
from functools import partial

import pytest

from fake_consul import InconclusiveError, SimulationFailed, simulate

run = partial(simulate, servers=1, clients=2, allow_inconclusive=True)
simulation = pytest.mark.consul_simulation(servers=1, clients=2, allow_inconclusive=True)


@pytest.fixture
def write(pytester):
    pytester.syspathinsert()
    return pytester.makepyfile


def start(sim, main="app.py", **options):
    processes = [sim.process(f"app-{a.name}", main, on=a, **options) for a in sim.clients]
    time.sleep(1)
    return processes


def values(processes, read=lambda app: app.value, module="__main__"):
    return [process.observe(module, read) for process in processes]


@simulation
@pytest.mark.parametrize("main", ["app.py", "app", "package"])
def test_each_start_has_new_modules(sim, write, main):
    app = "import socket, state, sys; state.starts += [socket.gethostname(), *sys.argv[1:]]"
    write(state="starts = []", app=app, **{"package/__main__": app})
    state = importlib.import_module("state")

    processes = start(sim, main, args=["-v"])
    sim.faults.restart("app-c1")
    time.sleep(2)
    assert values(processes, lambda state: state.starts, "state") == [["c1", "-v"], ["c2", "-v"]]
    assert state.starts == [] and sys.modules["state"] is state


@simulation
def test_processes_wait_and_die_during_the_same_import(sim, write):
    write(settings="import time; time.sleep(5); value = 1", app="from settings import value")
    processes = start(sim)
    sim.faults.restart("app-c1", graceful=False)
    time.sleep(5)
    assert values(processes) == [False, 1]
    time.sleep(2)
    assert values(processes) == [1, 1]


@simulation
def test_c_extensions_and_annotations_use_the_classes_of_their_process(sim, write):
    write(
        app="""
        import pickle, typing, pydantic_core, yarl

        class Order:
            def parent(self) -> typing.List["Order"]: ...

        assert typing.get_type_hints(Order.parent)["return"] == typing.List[Order]
        assert type(pickle.loads(pickle.dumps(Order()))) is Order
        assert yarl.URL("/a b").raw_path == "/a%20b"
        value = pydantic_core.ValidationError
        """
    )
    own = importlib.import_module("pydantic_core").ValidationError
    assert len({own, *values(start(sim))}) == 3


@simulation
def test_an_import_hook_can_use_a_lock(sim, write):
    write(
        app="""
        import importlib.util, sys, threading

        class Hook:
            def find_spec(self, *_):
                with threading.Lock():
                    return None

        sys.meta_path.insert(0, Hook())
        for number in range(10):
            threading.Thread(target=importlib.util.find_spec, args=[f"missing{number}"]).start()
        value = True
        """
    )
    assert all(values(start(sim)))


@simulation
def test_a_machine_keeps_its_files(sim, write):
    write(app="import os; print(os.uname()[1], file=open('starts', 'a'), flush=True)")
    processes = start(sim)
    sim.faults.crash("machine:c1", lifetime=1)
    time.sleep(2)
    assert [(each.folder / "starts").read_text() for each in processes] == ["c1\nc1\n", "c2\n"]


@simulation
@pytest.mark.parametrize("env", [{}, {"HOME": "/home/app"}])
def test_the_default_home_of_a_program_is_the_folder_of_its_machine(sim, write, env):
    write(app="import os; value = os.path.expanduser('~')")
    processes = start(sim, env=env)
    assert values(processes) == [env.get("HOME", str(each.folder)) for each in processes]


@simulation
def test_a_function_has_its_own_arguments_and_working_directory(sim):
    def main(process):
        os.chdir(process.folder)
        sys.argv.append(process.name)
        time.sleep(0.5)
        assert process.folder.samefile(".") and sys.argv[1:] == [process.name]

    before = os.getcwd()
    start(sim, main)
    assert (os.getcwd(), sys.argv[1:]) == (before, [])


@simulation
def test_a_program_has_its_own_default_timeout(sim, write):
    write(app="import socket as s; value = s.getdefaulttimeout(); s.setdefaulttimeout(3)")
    assert [*values(start(sim)), socket.getdefaulttimeout()] == [None] * 3


SETTINGS = {
    "loop-policy": """
        import asyncio, time, warnings
        warnings.simplefilter("ignore", DeprecationWarning)
        asyncio.set_event_loop_policy(asyncio.DefaultEventLoopPolicy())
        asyncio.set_event_loop(loop := asyncio.new_event_loop())
        time.sleep(0.1)
        value = asyncio.get_event_loop() is loop
        """,
    "opener": """
        import time, unittest.mock, urllib.request
        urllib.request.install_opener(opener := unittest.mock.Mock())
        time.sleep(0.1)
        value = urllib.request.urlopen("http://localhost") is opener.open.return_value
        """,
    "warnings": """
        import time, warnings
        warnings.showwarning = lambda message, *_: shown.append(message)
        shown = []
        value = not any(each[2].__name__ == "Own" for each in warnings.filters)
        warnings.simplefilter("always", own := type("Own", (Warning,), {}))
        time.sleep(0.1)
        warnings.warn("text", own)
        value &= len(shown) == 1
        """,
    "relative-import-path": """
        import pathlib, socket, sys
        pathlib.Path("local.py").write_text(f"host = {socket.gethostname()!r}")
        sys.path.insert(0, ".")
        import local
        value = local.host == socket.gethostname()
        """,
    "random-seed": """
        import random, time
        random.seed(1)
        time.sleep(0.1)
        value = random.random() == random.Random(1).random()
        """,
    "late-annotation": """
        import time, typing
        time.sleep(0.1)
        class Order: ...
        def find() -> typing.Optional["Order"]: ...
        value = typing.get_type_hints(find)["return"] == typing.Optional[Order]
        """,
}


@simulation
@pytest.mark.parametrize("name", SETTINGS)
def test_a_program_has_its_own_settings_and_caches(sim, write, name):
    write(app=SETTINGS[name])
    assert values(start(sim)) == [True, True]


def test_each_start_has_other_random_numbers_which_the_seed_reproduces(write, tmp_path):
    def body(sim):
        processes = start(sim)
        numbers = values(processes)
        sim.faults.restart("app-c1")
        time.sleep(2)
        (tmp_path / "numbers").write_text(" ".join([*numbers, values(processes)[0]]))

    def draw(seed):
        run(body, seeds=[seed])
        return (tmp_path / "numbers").read_text().split()

    write(app="import random; value = str(random.random())")
    first = draw(1)
    assert draw(1) == first
    assert len({*first, *draw(2)}) == 6


@simulation
def test_each_boot_has_its_own_monotonic_clock(sim, write):
    write(app="import time; value = time.monotonic()")
    processes = start(sim)
    first, second = values(processes)
    assert abs(first - second) > 60
    assert values(processes, lambda app: round(time.monotonic() - app.value)) == [1, 1]

    sim.faults.crash("machine:c1", lifetime=1)
    sim.faults.crash("app-c2", lifetime=1)
    time.sleep(2)
    assert values(processes) == pytest.approx([20, second + 2], abs=0.1)


@simulation
def test_a_frozen_process_is_not_observed(sim, write):
    write(app="value = True")
    processes = start(sim)
    sim.faults.pause("app-c1")
    assert values(processes, module="app") == [False, True]


@pytest.mark.parametrize("module, text", [("app", "no attribute 'value'"), ("ap", "not imported")])
def test_an_observation_that_never_succeeds_is_inconclusive(write, module, text):
    def body(sim):
        processes = start(sim)
        sim.always("none", lambda: not any(values(processes, module=module)))

    write(app="import urllib.request as r; r.urlopen('http://localhost:8500/v1/status/leader')")
    with pytest.raises(InconclusiveError, match=f"never succeeded: .*{text}"):
        run(body, allow_inconclusive=False)


@pytest.mark.parametrize(
    "main, text",
    [
        ("missing.py", "There is no script"),
        ("missing.main", "would find no module"),
        (lambda _: runpy.run_path("app.py"), "Pass the script or module itself"),
        (lambda _: runpy.run_module("app"), "Pass the script or module itself"),
    ],
)
def test_a_wrong_way_to_start_a_program_is_reported(write, main, text):
    write(app="")
    with pytest.raises(SimulationFailed, match=text):
        run(lambda sim: start(sim, main, restart="always"))


def test_a_wait_for_the_tests_copy_of_a_module_points_to_observe(write):
    def body(sim):
        state = importlib.import_module("state")
        start(sim)
        sim.eventually("a leader", lambda: state.leads, within=1)

    write(state="leads = False", app="import state; state.leads = True")
    with pytest.raises(SimulationFailed, match=r"own copy of state\.py.*observe"):
        run(body)


def test_a_failure_after_the_first_run_does_not_point_to_observe(write):
    def body(sim):
        importlib.import_module("helper")
        start(sim)
        sim.eventually("planted", lambda: sim.seed == 0, within=1)

    write(helper="", app="import helper")
    with pytest.raises(SimulationFailed, match="^Run 2 .*planted") as failure:
        simulate(body, seeds=range(2))
    assert "process.observe" not in str(failure.value)


@pytest.mark.parametrize("observes", [False, True])
def test_an_invariant_on_the_tests_copy_of_a_module_gets_a_warning(write, recwarn, observes):
    def body(sim):
        app, processes = importlib.import_module("app"), start(sim)
        sim.always("calm", lambda: all(values(processes)) if observes else app.value)

    write(app="value = True")
    run(body)
    assert any("own copy of app.py" in str(each.message) for each in recwarn) != observes


def test_a_missing_relative_file_points_to_the_folder(write):
    write(app="open('settings.ini')")
    with pytest.raises(SimulationFailed, match=r"settings\.ini'\nIt started in process\.folder"):
        run(start)


def test_restarts_cannot_use_up_the_memory(write, monkeypatch):
    monkeypatch.setattr("fake_consul._virtual.imports.MAX_MODULES", 20)
    write(app="import state", state="")
    with pytest.raises(SimulationFailed, match="pass a longer restart_delay"):
        run(lambda sim: (start(sim, restart="always"), time.sleep(30)))


@simulation
@pytest.mark.parametrize(
    "code, pattern",
    [
        ("1 / 0", r"(?s).*app-c1  Traceback.*app\.py.*app-c1  ZeroDivisionError.*"),
        ("sys.exit('no settings')", r".*app-c1  no settings\n"),
        ("sys.exit(2)", ""),
        ("sys.stderr.close(); 1 / 0", ""),
    ],
)
def test_a_program_prints_the_error_that_ends_it(sim, write, code, pattern):
    write(app=f"import sys; {code}")
    with redirect_stderr(io.StringIO()) as output:
        process = sim.process("app-c1", "app.py", on=sim.clients[0], restart="never")
        time.sleep(1)
    assert re.fullmatch(pattern, output.getvalue())
    assert not process.is_running


def test_output_names_the_process_and_the_time(pytester):
    pytester.makepyfile(
        app="""
        import logging, time
        logging.root.addHandler(logging.StreamHandler())
        time.sleep(2)
        logging.warning("hello")
        """,
        test_app="""
        import pytest, time

        @pytest.mark.consul_simulation(servers=1, allow_inconclusive=True)
        def test_it(sim, caplog):
            for name in "ab":
                sim.process(name, "app.py", on=sim.servers[0])
            time.sleep(3)
            assert caplog.messages == ["hello"] * 2
        """,
    )
    result = pytester.runpytest_subprocess("-rP")
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines(["*2.00?s  a  hello", "*2.00?s  b  WARNING *hello"])
    assert result.stdout.str().count("hello") == 4
