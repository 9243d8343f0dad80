# SPDX-License-Identifier: MIT
"""The Python code in the tutorial and the simulation guide does what they say."""

import re
from pathlib import Path

from fake_consul import simulate

ROOT = Path(__file__).parents[4]
TUTORIAL = "docs/tutorials/python.md"


def blocks(page):
    return re.findall(r"```python\n(.*?)```", (ROOT / page).read_text(), re.DOTALL)


def test_the_documented_tests_fail_until_the_bug_is_fixed(pytester):
    worker, test, fix = blocks(TUTORIAL)
    process_test, _ = blocks("docs/guides/python-simulation.md")
    pytester.makepyfile(worker=worker, test_worker=(test + process_test).replace("200", "20"))
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(failed=2)
    result.stdout.fnmatch_lines(['E *"at most one leader" was violated*'] * 2)
    result.stdout.fnmatch_lines(['test_only_one_worker_leads: Found in run 2: "at most one*'])

    pytester.makepyfile(worker=worker.replace(fix.partition(" and ")[0], fix))
    pytester.runpytest_subprocess().assert_outcomes(passed=2)


def test_the_documented_script_can_be_observed(pytester):
    def body(sim):
        exec(blocks("docs/guides/python-simulation.md")[1], names := {"sim": sim})
        sim.eventually("a leader", lambda: names["leaders"]() == 1, within=10)

    pytester.makepyfile(
        worker=blocks(TUTORIAL)[0],
        app="""
        import asyncio
        from worker import Worker

        async def main():
            global worker
            worker = Worker()
            await worker.run()

        asyncio.run(main())
        """,
    )
    simulate(body, clients=2)


def test_the_documented_policy_is_sufficient(pytester):
    (test,) = blocks("docs/guides/acls.md")
    pytester.makepyfile(worker=blocks(TUTORIAL)[0], test_worker=test.replace("200", "2"))
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=1)
    result.stdout.no_fnmatch_line("*lacks a permission*")
