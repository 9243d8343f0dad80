# SPDX-License-Identifier: MIT
"""Each example in test_migration.py must fail if the code under test has the matching bug."""

from pathlib import Path

import pytest

EXAMPLES = Path(__file__).with_name("test_migration.py").read_text()


@pytest.mark.parametrize(
    "test, correct, broken, message",
    [
        ("test_skips_unhealthy_instances", "?passing", "", "[8001, 8002]"),
        ("test_retries_after_an_error", "range(3)", "range(1)", "500 Server Error"),
        ("test_gives_up_on_a_slow_agent", ", timeout=1", "", "DID NOT RAISE"),
    ],
)
def test_example_finds_its_bug(pytester, test, correct, broken, message):
    assert EXAMPLES.count(correct) == 1
    path = pytester.makepyfile(EXAMPLES.replace(correct, broken))

    result = pytester.runpytest_subprocess(f"{path}::{test}")

    result.assert_outcomes(failed=1)
    assert message in result.stdout.str()
