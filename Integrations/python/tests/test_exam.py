# SPDX-License-Identifier: MIT
"""An exam of a program that polls one key in a tight loop."""

import sys

import pytest

import fake_consul

PROGRAM = """
import os, time
from urllib.error import URLError
from urllib.request import urlopen
while True:
    try:
        urlopen(f"http://{os.environ['CONSUL_HTTP_ADDR']}/v1/kv/color", timeout=1)
    except URLError:
        pass
    time.sleep(0.01)
"""


def examine(command, test_case):
    return fake_consul.exam(command, only=[test_case], options=["-real-time", "-warm-up", "1s"])


def test_an_exam_finds_a_program_that_sends_too_many_requests():
    report = examine([sys.executable, "-c", PROGRAM], "no-faults")
    assert report.findings == ["sends too many requests"], str(report)
    assert report.verdicts == {"no-faults": "failed"}
    assert not report.passed


def test_an_exam_that_skips_every_test_case_does_not_pass():
    report = examine([sys.executable, "-c", PROGRAM], "session-gone")
    assert report.verdict == "inconclusive"
    assert not report.passed
    assert not report


def test_an_exam_without_a_program_is_rejected():
    with pytest.raises(fake_consul.FakeConsulError, match="No program"):
        fake_consul.exam([])


def test_an_exam_that_could_not_run_raises(tmp_path):
    with pytest.raises(fake_consul.FakeConsulError, match="could not run"):
        examine([str(tmp_path / "no-such-program")], "no-faults")
