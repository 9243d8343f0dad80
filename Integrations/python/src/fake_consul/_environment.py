# SPDX-License-Identifier: MIT
"""Points this process's `CONSUL_` variables to a simulation."""

from __future__ import annotations

import os
import threading
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ._cluster import FakeConsul

_lock = threading.Lock()
# The variables of each simulation, and under `None` the user's own. The last ones are in effect.
_layers: dict[FakeConsul | None, dict[str, str]] = {None: {}}


def exported() -> list[FakeConsul]:
    """Returns the simulations that have been exported, and not withdrawn."""
    with _lock:
        return [simulation for simulation in _layers if simulation]


def export(simulation: FakeConsul) -> None:
    """Replaces all `CONSUL_` variables with those of the simulation."""
    with _lock:
        _save()
        _layers[simulation] = _layers.pop(simulation, simulation.environment)
        _load()


def withdraw(simulation: FakeConsul) -> None:
    """Restores the variables that the simulation has replaced, unless another one is in effect."""
    with _lock:
        _save()
        _layers.pop(simulation, None)
        _load()


def _current() -> dict[str, str]:
    return {name: os.environ[name] for name in os.environ if name.startswith("CONSUL_")}


def _save() -> None:
    _layers[next(reversed(_layers))] = _current()


def _load() -> None:
    variables = next(reversed(_layers.values()))
    for name in _current().keys() - variables.keys():
        del os.environ[name]
    os.environ.update(variables)
