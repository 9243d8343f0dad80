# SPDX-License-Identifier: MIT
"""A scheduled job that only the leader runs. The database rejects the writes of a former one."""

import os
import time

import election
from apscheduler.schedulers.blocking import BlockingScheduler
from sqlalchemy import create_engine, text

FENCE = " where not exists (select * from bills where term > :term)"
INSERT = "insert into bills select :term" + ("" if os.getenv("BUG") == "no fence" else FENCE)

engine = create_engine(os.environ["DATABASE"])
scheduler = BlockingScheduler(timezone="UTC")


@scheduler.scheduled_job("interval", seconds=5)
def bill():
    if election.is_leader():
        term = election.term
        time.sleep(4)
        with engine.begin() as connection:
            connection.execute(text(INSERT), {"term": term})


election.start()
scheduler.start()
