#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs two replicas each of Debian's daemons, with their packages' own configurations.

usage: stock_daemons.py BINARY

Each must pass without a warning, except about its CPU time, and leave nothing behind on the computer, even if
fake-consul is killed. This needs root. Each daemon that has a user of its own also runs in a fake-consul of
that user.
"""

import glob
import json
import os
import pathlib
import pwd
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import tracing
from simulated_cluster import wait_for

PASSED, INCONCLUSIVE = 0, 3
# The only warning that depends on the speed of the computer.
SLOW_COMPUTER = "(limitation: computing takes no time)"
POSTGRES = pathlib.Path(max(glob.glob("/etc/postgresql/*"), default="missing")).name

# The user that can start the daemon on a real machine, its command, and a probe's command that writes and reads.
DAEMONS = {
    "nginx": (None, "nginx", "curl -sf localhost/"),
    "postgresql": (
        "postgres",
        f"pg_ctlcluster --foreground {POSTGRES} main start",
        "psql -U postgres -c 'create table if not exists t (n int); insert into t values (1)'",
    ),
    "pgbouncer": (
        "postgres",
        "pgbouncer /etc/pgbouncer/pgbouncer.ini",
        "pg_isready -p 6432 && test -s /var/run/postgresql/pgbouncer.pid",
    ),
    "redis": (
        "redis",
        "redis-server /etc/redis/redis.conf",
        "redis-cli set color blue && redis-cli save | grep OK",
    ),
    "memcached": (
        None,
        "/usr/share/memcached/scripts/start-memcached",
        "printf 'version\\r\\nquit\\r\\n' | busybox nc localhost 11211 | grep VERSION",
    ),
    "prometheus": ("prometheus", "prometheus", "curl -sf localhost:9090/-/ready"),
    "supervisord": (None, "supervisord -c /etc/supervisor/supervisord.conf", "supervisorctl pid"),
    "cron": (None, "cron", "kill -0 $(cat /run/crond.pid)"),
}
# Other tests run at the same time, and write elsewhere.
FOLDERS = [
    "/etc/hosts",
    "/etc/resolv.conf",
    "/run/*.pid",
    "/run/{memcached,redis,supervisor.sock}",
    "/run/postgresql/{*main*,pgbouncer*,.s.PGSQL.5432*,.s.PGSQL.6432*}",
    "/var/{lib,log}/{nginx,postgresql,redis,memcached*,prometheus,supervisor}",
]


def scenario(name, is_root, *lines):
    user, command, probe = DAEMONS[name]
    fields = f'user = "{user}"' if user and is_root else ""
    if name == "postgresql" and is_root:
        probe = f"setpriv --reuid postgres {probe}"
    return "\n".join(
        [
            # At other times of the day, cron would run the jobs of whatever packages the computer has.
            'start_time = "2030-01-02T12:01:00Z"',
            f'program "daemon" {{ command = {json.dumps(command)}  replicas = 2  {fields} }}',
            f'probe "works" {{ of = "daemon"  command = {json.dumps(probe)}  rate = "6/m" }}',
            'step "reboot" { at = "15s"  crash = "machine:daemon-1"  for = "5s" }',
            'expect { always = "passing of works >= 1" }',
            'expect { after = "reboot"  that = "passing of works = 2"  within = "30s" }',
            *lines,
        ]
    )


def state(folder):
    """Describes the files that the daemons could change, and the mounts."""
    files = f"find {' '.join(FOLDERS)} {folder} -printf '%p %s %T@ %m %u\\n' 2> /dev/null"
    listing = subprocess.run(["bash", "-c", files], capture_output=True, text=True).stdout
    return listing + pathlib.Path("/proc/self/mounts").read_text()


def processes(folder):
    """Returns the processes that have inherited our variable."""
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*/environ"):
        try:
            found += (
                [path.parent.name] if f"TEST_FOLDER={folder}".encode() in path.read_bytes() else []
            )
        except OSError:
            pass
    return found


def start(folder, text, user):
    (folder / "daemon.hcl").write_text(text)
    account = pwd.getpwnam(user)
    variables = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": account.pw_dir}
    before = state(folder)
    process = subprocess.Popen(
        [folder / "fake-consul", "scenario", "run", "daemon.hcl"],
        cwd=folder,
        env={**variables, "TMPDIR": str(folder / "tmp"), "TEST_FOLDER": str(folder)},
        user=account.pw_uid,
        group=account.pw_gid,
        extra_groups=os.getgrouplist(user, account.pw_gid),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    return process, before


def check_cleanup(folder, before):
    wait_for("all processes end", 300, lambda: not processes(folder))
    changes = set(before.splitlines()) ^ set(state(folder).splitlines())
    assert not changes, changes


def check_daemon(folder, name, user):
    process, before = start(folder, scenario(name, user == "root"), user)
    output = process.communicate()[0]
    print(f"{name} as {user}: exit status {process.returncode}", flush=True)
    assert process.returncode == PASSED, output
    warnings = [line for line in output.splitlines() if "Warning" in line]
    assert all(SLOW_COMPUTER in line for line in warnings), output
    check_cleanup(folder, before)


def check_kill(folder, user):
    with tempfile.TemporaryDirectory() as shared:
        os.chmod(shared, 0o777)
        lines = [
            f'shared_folders = "{shared}"',
            'duration = "168h"',
            f'step {{ at = "30s"  run = "touch {shared}/running" }}',
        ]
        process, before = start(folder, scenario("redis", user == "root", *lines), user)
        wait_for("the daemons run", 300, lambda: os.path.exists(f"{shared}/running"))
        process.send_signal(signal.SIGKILL)
        process.wait()
    check_cleanup(folder, before)
    print(f"redis as {user}: nothing is left after SIGKILL", flush=True)


def check_renamed_folder(folder):
    command = "sleep 10; perl -e 'rename q(/var/cache/apt), q(/var/cache/old) or die $!' && exec sleep 999"
    for user, status in [("root", PASSED), ("nobody", INCONCLUSIVE)]:
        process, before = start(folder, f'program "app" {{ command = "{command}" }}', user)
        output = process.communicate()[0]
        assert process.returncode == status, output
        assert ("(limitation: renamed folders)" in output) == (status == INCONCLUSIVE), output
        check_cleanup(folder, before)


if not tracing.is_permitted() or os.geteuid() != 0 or not tracing.has_namespaces():
    print("SKIPPED: Debian's daemons, because they need root, tracing and namespaces")
    sys.exit()

with tempfile.TemporaryDirectory() as name:
    folder = pathlib.Path(name)
    folder.chmod(0o755)
    (folder / "tmp").mkdir()
    (folder / "tmp").chmod(0o1777)
    # Other users may be unable to enter the folder of the build.
    shutil.copy(sys.argv[1], folder / "fake-consul")

    for name, (user, _, _) in DAEMONS.items():
        for user in ["root", user] if user else ["root"]:
            check_daemon(folder, name, user)
    for user in ["root", "redis"]:
        check_kill(folder, user)
    check_renamed_folder(folder)
