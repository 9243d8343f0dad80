# SPDX-License-Identifier: MIT
"""Ordinary tests pass for a correct client, without a warning, and fail for its broken twin."""

from pathlib import Path
from xml.etree import ElementTree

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


def test_each_test_gets_the_right_verdicts(pytester):
    suite = Path(__file__).parent / "ordinary" / "suite.py"
    result = pytester.runpytest_subprocess(suite, "-p", "no:cacheprovider", "--junitxml=tests.xml")
    result.assert_outcomes(passed=len(REASONS), failed=len(REASONS), warnings=0)

    failures = {
        case.get("name"): failure.get("message")
        for case in ElementTree.parse("tests.xml").iter("testcase")
        for failure in case.iter("failure")
    }
    for name, reason in REASONS.items():
        assert reason in failures[f"test_{name}[broken]"]
