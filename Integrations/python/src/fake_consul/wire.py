# SPDX-License-Identifier: MIT
"""Rules between agents and their clients."""

from __future__ import annotations

from typing import Union

from ._control import Control, Json, Undoable
from ._values import Duration, duration_text
from .actions import Action

__tracebackhide__ = True  # pytest shows the test's own line instead of ours

Query = dict[str, Union[str, bool]]
"""Query parameters: a value, `True` for a parameter that must be there, `False` for one that must not."""


class Rule(Undoable):
    """A rule that acts until `undo()`, the end of its `with` block, or the end of its lifetime."""

    def __init__(self, control: Control, answer: Json) -> None:
        super().__init__(control, "wire", answer["id"])
        self.id: str = answer["id"]

    def applied(self) -> int:
        """How often the rule has acted."""
        count: int = self._control.call("GET", self._path)["applied"]
        return count


class Wire:
    """Breaks what clients see of the agents. The first rule that matches a request applies.

    with consul.wire.add(actions.reset(), method="GET", path="/v1/kv/*"):
        ...
    """

    def __init__(self, control: Control) -> None:
        self._control = control

    def add(
        self,
        *what: Action,
        method: str | None = None,
        path: str | None = None,
        query: Query | None = None,
        agent: str | None = None,
        client: str | None = None,
        token: str | None = None,
        probability: float | None = None,
        after: int | None = None,
        count: int | None = None,
        lifetime: Duration | None = None,
        executes_request: bool = False,
        also_waiting: bool = False,
    ) -> Rule:
        """Adds a rule for the requests that match everything given. `*` in a path stands for anything.

        The rule acts with a `probability`, lets the first `after` requests pass, acts at most `count` times, and ends
        after its `lifetime`. If it replaces Consul's answer, the request has no effect unless `executes_request` is true.
        It applies to new requests, and with `also_waiting` also to those that already wait, such as blocking queries.
        """
        match = {
            "method": method,
            "path": path,
            "query": query,
            "agent": agent,
            "client": client,
            "token": token,
        }
        rule = {
            "match": {name: value for name, value in match.items() if value is not None},
            "actions": [{action.name: action.settings} for action in what],
            "probability": probability,
            "after": after,
            "count": count,
            "for": duration_text(lifetime),
            "carried_out": executes_request,
            "also_waiting": also_waiting,
        }
        return Rule(self._control, self._control.call("POST", "/wire", rule))

    def rules(self) -> list[Rule]:
        """The rules in the order in which they are tried."""
        return [Rule(self._control, answer) for answer in self._control.call("GET", "/wire")]

    def clear(self) -> None:
        """Removes all rules."""
        self._control.call("DELETE", "/wire")
