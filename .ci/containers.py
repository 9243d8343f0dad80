# SPDX-License-Identifier: MIT
"""Runs compose files without a container engine, for .ci/test-image.

Like Docker, it gives each container namespaces, an address, and its own copy of the image's files. It ignores the keys
in IGNORED, and rejects keys that it does not know.
"""

import itertools
import os
import shlex
import shutil
import string
import subprocess
import time

IGNORED = {"image", "ports", "container_name", "restart"}
KNOWN = {
    "build",
    "entrypoint",
    "command",
    "environment",
    "user",
    "hostname",
    "volumes",
    "depends_on",
    "healthcheck",
    "x-ends",
}
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
MOUNT = """
files=$1; hostname "$2"; user=$3; shift 3
mount -t overlay -o "lowerdir=/run/image,upperdir=$files/upper,workdir=$files/work" overlay "$files/root"
mount -t proc proc "$files/root/proc"
mount --bind /dev "$files/root/dev"
exec chroot --userspec="$user" "$files/root" "$@"
"""
numbers = itertools.count(1)

# The seconds that a container may take to start or to exit. This allows for a very busy machine.
TIMEOUT = 300


def wait(what, condition, seconds=TIMEOUT):
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, f"waited {seconds} seconds for {what}"
        time.sleep(0.2)


def words(command):
    """A command as a list. Compose writes $$ for a dollar sign."""
    parts = shlex.split(command) if isinstance(command, str) else command or []
    return [str(part).replace("$$", "$") for part in parts]


def pairs(environment):
    """The variables of a list or a mapping. Those without a value would come from the environment of Compose."""
    if isinstance(environment, list):
        environment = dict(line.split("=", 1) for line in environment if "=" in line)
    return {
        name: str(value).replace("$$", "$")
        for name, value in (environment or {}).items()
        if value is not None
    }


def built_variables(image, service):
    """The variables that the Dockerfile sets, with the service's build arguments."""
    build = service.get("build")
    arguments = {
        **pairs([image["ARG"]]),
        **pairs(build.get("args") if isinstance(build, dict) else None),
    }
    return pairs([string.Template(line).substitute(arguments) for line in image["ENV"]])


class Container:
    """A running service of a compose file."""

    def __init__(self, image, service, name, top):
        assert not service.keys() - IGNORED - KNOWN, service.keys() - IGNORED - KNOWN
        number = next(numbers)
        self.service, self.name, self.address = (
            service,
            name,
            f"10.1.{number // 250}.{number % 250 + 1}",
        )
        self.hostname = service.get("hostname", name)
        self.environment = {
            "PATH": PATH,
            "HOSTNAME": self.hostname,
            **built_variables(image, service),
            **pairs(service.get("environment")),
        }
        self.files, self.network = f"/run/{number}", f"/run/netns/{number}"
        for folder in ("upper/etc", "work", "root"):
            os.makedirs(f"{self.files}/{folder}")
        for volume in service.get("volumes", []):
            source, target = volume.split(":")[:2]
            shutil.copytree(os.path.join(top, source), f"{self.files}/upper{target}")
        self.add_network(number)
        self.command = words(service.get("entrypoint", image["ENTRYPOINT"]))
        self.command += words(
            service.get("command", [] if "entrypoint" in service else image["CMD"])
        )

    def add_network(self, number):
        subprocess.run(
            f"ip netns add {number} && ip link add v{number} type veth peer name eth0 netns {number} && "
            f"ip link set v{number} master br0 up && ip -n {number} link set lo up && "
            f"ip -n {number} addr add {self.address}/16 dev eth0 && ip -n {number} link set eth0 up && "
            f"ip -n {number} route add default via 10.1.255.254",
            shell=True,
            check=True,
        )

    def start(self, hosts):
        with open(f"{self.files}/upper/etc/hosts", "w") as file:
            file.write(f"127.0.0.1 localhost\n{hosts}")
        user = str(self.service.get("user", "0:0"))
        with open(f"{self.files}/log", "w") as log:
            self.process = subprocess.Popen(
                [
                    "nsenter",
                    f"--net={self.network}",
                    "unshare",
                    "--uts",
                    "--mount",
                    "--pid",
                    "--fork",
                    "--kill-child",
                    "sh",
                    "-ec",
                    MOUNT,
                    "sh",
                    self.files,
                    self.hostname,
                    user,
                    *self.command,
                ],
                env=self.environment,
                stdout=log,
                stderr=log,
                stdin=subprocess.DEVNULL,
            )

    def log(self):
        with open(f"{self.files}/log", errors="replace") as file:
            return file.read()

    def signal(self, name):
        """Sends a signal to the container's first process, as `docker kill` and `docker stop` do."""
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children") as file:
            first = file.read().strip()
        if first:
            subprocess.run(["kill", "-s", name, first], check=True)
        return first

    def run(self, *command):
        """Runs a command in the container, as `docker exec` does."""
        inside = [
            "nsenter",
            f"--target={self.signal('0')}",
            "--net",
            "--uts",
            "--mount",
            "--pid",
            "--root",
            "--wd=/",
        ]
        return subprocess.run(
            inside + list(command),
            env=self.environment,
            timeout=TIMEOUT,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )

    def fail(self, why):
        raise AssertionError(
            f"{self.name} ({shlex.join(self.command)}) {why}. Its log:\n{self.log()[-3000:]}"
        )

    def is_healthy(self):
        if self.process.poll() is not None:
            self.fail(f"exited with status {self.process.returncode}")
        test = self.service["healthcheck"]["test"]
        kind, *command = test if isinstance(test, list) else ["CMD-SHELL", test]
        self.result = self.run(
            *(["/bin/sh", "-c", *words(command)] if kind == "CMD-SHELL" else words(command))
        )
        return self.result.returncode == 0

    def await_state(self, condition):
        """Waits until the container is healthy, or has completed."""
        try:
            if condition == "service_healthy":
                wait(f"{self.name} to be healthy", self.is_healthy)
            elif condition == "service_completed_successfully":
                if self.process.wait(TIMEOUT) != 0:
                    self.fail(f"exited with status {self.process.returncode}")
        except (AssertionError, subprocess.TimeoutExpired) as error:
            self.fail(f"is not ready: {error}, {getattr(self, 'result', '')}")

    def check(self):
        """Checks the state that the container must eventually reach."""
        if "x-ends" in self.service:
            wanted, status = self.service["x-ends"], self.process.wait(TIMEOUT)
            if status != wanted["status"] or wanted["log"] not in self.log():
                self.fail(f"exited with status {status}; expected {wanted}")
        elif "healthcheck" in self.service:
            self.await_state("service_healthy")
        elif self.process.poll() is not None:
            self.fail("has exited")

    def stop(self):
        if self.process.poll() is None:
            self.signal("TERM")
            try:
                self.process.wait(0.5)
            except subprocess.TimeoutExpired:
                # A leave takes over ten seconds, and a second signal ends it.
                if "starting leave" in self.log():
                    self.signal("TERM")
            try:
                self.process.wait(TIMEOUT)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.fail("does not exit on SIGTERM")


class Project:
    """A compose file whose containers run. Use it in a `with` statement."""

    def __init__(self, image, services, top):
        self.containers = {
            name: Container(image, service or {}, name, top) for name, service in services.items()
        }

    def __enter__(self):
        hosts = "".join(
            f"{container.address} {container.hostname} {name}\n"
            for name, container in self.containers.items()
        )
        self.started = []
        try:
            for container in self.containers.values():
                needed = container.service.get("depends_on", {})
                for name in needed:
                    self.containers[name].await_state(
                        needed[name]["condition"] if isinstance(needed, dict) else ""
                    )
                container.start(hosts)
                self.started.append(container)
            for container in self.started:
                container.check()
        except BaseException:
            self.__exit__()
            raise
        return self

    def stop(self):
        for container in reversed(self.started):
            container.stop()

    def __exit__(self, *_):
        for container in self.started:
            container.process.kill()
            container.process.wait()
