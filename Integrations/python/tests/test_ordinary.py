# SPDX-License-Identifier: MIT
"""Ordinary tests pass for a correct client, without a warning, and fail for its broken twin."""

from pathlib import Path
from xml.etree import ElementTree

import pytest

# The reason why each test fails for the broken client.
REASONS = {
    "discovery": "[8000, 8001] == [8000]",
    "retry": "500",
    "timeout": "The condition was not met",
    "back_off": "in the busiest second",
    "token": "Permission denied",
    "lost_lock": "The condition was not met",
    "heartbeat": "The condition was not met",
    "request_body": '"ttl": "30s"',
    "seed_data": "None == b'blue'",
    "tls": "CERTIFICATE_VERIFY_FAILED",
    "watch": "The condition was not met",
    "shared_cluster": "ConnectionResetError",
}
ASYNC_REASONS = {
    "sick_service": "['passing'] == ['critical']",
    "removed_instance": "The condition was not met",
    "failing_instance": "The condition was not met",
    "failover": "[5001] == [5002]",
    "lock_is_taken": "assert not True",
    "lost_session": "The condition was not met",
    "shutdown": "== []",
    "rival_write": "b'2' == b'11'",
    "lower_index": "The condition was not met",
    "last_known_list": "'web' in ()",
}


@pytest.mark.parametrize(
    "file, reasons",
    [("suite.py", REASONS), ("async_suite.py", ASYNC_REASONS)],
    ids=["sync", "async"],
)
def test_each_test_gets_the_right_verdicts(pytester, file, reasons):
    suite = Path(__file__).parent / "ordinary" / file
    result = pytester.runpytest_subprocess(suite, "-p", "no:cacheprovider", "--junitxml=tests.xml")
    result.assert_outcomes(passed=len(reasons), failed=len(reasons), warnings=0)

    failures = {
        case.get("name"): failure.get("message")
        for case in ElementTree.parse("tests.xml").iter("testcase")
        for failure in case.iter("failure")
    }
    for name, reason in reasons.items():
        assert reason in failures[f"test_{name}[broken]"]
