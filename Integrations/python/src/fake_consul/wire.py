# SPDX-License-Identifier: MIT
"""Wire rules, which intercept the traffic between agents and their clients."""

from __future__ import annotations

from typing import Union

from ._control import Control, Json, Undoable
from ._values import Duration, duration_text
from .actions import Action

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

Query = dict[str, Union[str, bool]]
"""Query parameters to match: a value, `True` if it must be present, or `False` if absent."""


class Rule(Undoable):
    """A rule that is active until `undo()`, the end of its `with` block, or its lifetime."""

    def __init__(self, control: Control, response: Json) -> None:
        super().__init__(control, "wire", response["id"])
        self.id: str = response["id"]

    def applied(self) -> int:
        """Returns how many times the rule has been applied."""
        count: int = self._control.call("GET", self._path)["applied"]
        return count


class Wire:
    """Injects faults into the agents' responses. The first rule that matches a request applies.

    For example:

        with consul_agent.wire.add(actions.reset(), method="GET", path="/v1/kv/*"):
            ...
    """

    def __init__(self, control: Control) -> None:
        self._control = control

    def add(
        self,
        *actions: Action,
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
        includes_in_flight: bool = False,
    ) -> Rule:
        """Adds a rule for the requests that match all arguments. `*` in a path is a wildcard.

        The rule skips the first `after` requests, then applies with `probability`, at most `count`
        times, and ends after its `lifetime`. If it replaces Consul's response, the request is not
        executed unless `executes_request` is true. It applies to new requests, and with
        `includes_in_flight` to pending ones too, such as blocking queries.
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
            "actions": [{action.name: action.settings} for action in actions],
            "probability": probability,
            "after": after,
            "count": count,
            "for": duration_text(lifetime),
            "executes_request": executes_request,
            "includes_in_flight": includes_in_flight,
        }
        return Rule(self._control, self._control.call("POST", "/wire", rule))

    def rules(self) -> list[Rule]:
        """Returns the rules in the order in which they are matched."""
        return [Rule(self._control, response) for response in self._control.call("GET", "/wire")]

    def clear(self) -> None:
        """Removes all rules."""
        self._control.call("DELETE", "/wire")
