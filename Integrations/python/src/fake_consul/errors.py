# SPDX-License-Identifier: MIT
"""The exceptions of this package."""


class FakeConsulError(Exception):
    """The simulation failed to start, has stopped, or rejected a request."""


class InconclusiveError(AssertionError):
    """Nothing failed, but a check lacks the evidence to pass."""


class SimulationFailed(AssertionError):
    """A simulation test has failed. The message is its report."""
