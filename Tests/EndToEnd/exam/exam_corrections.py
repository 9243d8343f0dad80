# SPDX-License-Identifier: MIT
"""The faulty programs of exam_imitations.py without their flaws, for exam_scenarios.py.

usage: python3 -S exam_corrections.py NAME

Each correction writes its state in the same format as the programs that it replaces.
"""

import os
import socket

import exam_imitations as faulty
from exam_imitations import HEALTHY_INSTANCES, KEY, address, addresses, poll, show, value, watch


def corrects(*names):
    def register(function):
        faulty.programs.update(dict.fromkeys(names, function))
        return function

    return register


@corrects("leads-while-unreachable")
def leader_with_metric():
    for is_leader, _ in faulty.contend():
        faulty.write_state(f"billing_is_leader {int(is_leader)}")


@corrects("leads-while-rejected", "holds-without-leading", "steps-down-once")
def leader():
    for is_leader, _ in faulty.contend():
        show(leader=is_leader)


@corrects(
    "stops-after-five-retries",
    "stops-at-empty-value",
    "timeout-equals-wait",
    "keeps-highest-index",
    "optional-configuration",
)
def watches_key():
    for entries in watch(KEY):
        show(greeting=value(entries))


@corrects("rare-poll-stops-at-error", "long-timeout", "needs-higher-index")
def polls_key():
    for entries in poll(KEY):
        show(greeting=value(entries))


@corrects("sends-no-token")
def sends_token():
    for entries in poll(f"{KEY}?token={os.environ['CONSUL_HTTP_TOKEN']}"):
        show(greeting=value(entries))


@corrects("ignores-new-keys")
def watches_folder():
    for entries in watch("kv/app/?recurse"):
        show(settings=faulty.values(entries))


@corrects(
    "cache-forgets",
    "uses-drained-instances",
    "ignores-node-checks",
    "keeps-first-of-an-id",
    "removes-by-id",
)
def watches_service():
    for instances in watch(HEALTHY_INSTANCES):
        show(backends=addresses(instances))


@corrects("fetches-once")
def polls_service():
    for instances in poll(HEALTHY_INSTANCES):
        show(backends=addresses(instances))


@corrects("two-parsing-bugs")
def watches_key_and_service():
    faulty.start(watches_key)
    watches_service()


@corrects("count-forgets")
def counts_instances():
    for instances in poll(HEALTHY_INSTANCES):
        show(errors=0, workers=4, backends=len(instances))


@corrects("resolver-keeps-addresses")
def resolves_service():
    for _ in faulty.every(5):
        try:
            entries = socket.getaddrinfo(b"web.service.consul", 80)
            show(backends=sorted({entry[4][0] for entry in entries}))
        except socket.gaierror as error:
            if error.errno != socket.EAI_AGAIN:
                show(backends=[])


@corrects("ignores-node-address")
def shows_hosts():
    for instances in poll(HEALTHY_INSTANCES):
        show(web=[each.rsplit(":", 1)[0] for each in addresses(instances)])


@corrects("keeps-first-address")
def shows_addresses_by_id():
    for instances in watch(HEALTHY_INSTANCES):
        show(pool={each["Service"]["ID"]: address(each) for each in instances})


@corrects("keeps-last-of-an-id")
def shows_addresses_by_node_and_id():
    for instances in watch(HEALTHY_INSTANCES):
        show(
            pool={"{Node[Node]}/{Service[ID]}".format(**each): address(each) for each in instances}
        )


@corrects("keeps-first-port")
def shows_ports():
    for instances in watch(HEALTHY_INSTANCES):
        show(pool=dict(each.rsplit(":", 1) for each in addresses(instances)))


corrects("reads-on-demand")(lambda: faulty.reads_on_demand(timeout=3))
corrects("folders-without-refresh")(faulty.folders_in_turn)
corrects("lookup-before-each-call")(faulty.calls_healthy_instances)
corrects("picks-among-all")(faulty.picks_at_random)
corrects("requires-port")(faulty.skips_missing_port)
faulty.main()
