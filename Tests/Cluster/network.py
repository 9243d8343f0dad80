# SPDX-License-Identifier: MIT
"""Real agents on machines of their own, behind a router that can delay or drop packets. Needs Linux, root and `ip`."""
import ctypes, fcntl, itertools, select, struct, subprocess, threading
from collections import deque
from cluster import Processes, later, now

CLONE_NEWNET, ROUTER = 0x40000000, "192.0.2.254"


def ip(commands):
    subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)


def libc(name, *args):
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*args):
        raise OSError(ctypes.get_errno(), name + " failed; a real network needs Linux and root")


class Network(Processes):
    """Each agent has a network namespace. `open` moves the calling thread to another one, which is the router and has
    no route out. The experiment's own requests are never delayed."""

    def open(self, addresses, port):
        libc("unshare", CLONE_NEWNET)
        self.router, self.machine = threading.get_native_id(), {}
        for setting, value in [("ip_forward", 1), ("conf/all/rp_filter", 0), ("conf/default/rp_filter", 0)]:
            with open("/proc/sys/net/ipv4/" + setting, "w") as file:
                print(value, file=file)
        ip("link set lo up")
        super().open(("192.0.2.%d" % i for i in range(1, 254)), port)

    def boot(self, name):
        def inside():
            libc("unshare", CLONE_NEWNET)
            ip(f"""link set lo up
                link add eth0 type veth peer name {name} netns {self.router}
                address add {self.ip[name]} peer {ROUTER} dev eth0
                link set eth0 up
                route add 192.0.2.0/24 via {ROUTER} congctl cubic""")
            return open("/proc/thread-self/ns/net")
        self.machine[name] = later(inside).result()
        ip(f"address add {ROUTER} peer {self.ip[name]} dev {name}\nlink set dev {name} up")

    def spawn(self, log, *args, **environment):
        def inside():
            if log in self.machine:
                libc("setns", self.machine[log].fileno(), CLONE_NEWNET)
            return Processes.spawn(self, log, *args, **environment)
        if log in self.names and log not in self.machine:
            self.boot(log)
        return later(inside).result()

    def cut(self, *groups, only=None):
        """Silently drops the packets between agents of different groups: all of them, or with only="udp" those of UDP."""
        ip("".join(f"rule add from {self.ip[a]} to {self.ip[b]} {'ipproto ' + only if only else ''} blackhole\n"
                   for senders, recipients in itertools.permutations(groups, 2) for a in senders for b in recipients))

    def heal(self):
        """Ends all cuts."""
        rules = subprocess.check_output(["ip", "rule"], text=True).splitlines()
        ip("".join("rule delete priority %s\n" % rule.split(":")[0] for rule in rules if "blackhole" in rule))

    def slow(self, name, seconds):
        """Delays an agent's packets in each direction, by routing them through a tun device. Call it only once."""
        tun, held = open("/dev/net/tun", "r+b", buffering=0), deque()
        fcntl.ioctl(tun, 0x400454CA, struct.pack("16sH22x", b"delay", 0x1001))   # TUNSETIFF, IFF_TUN | IFF_NO_PI

        def relay():
            with tun:
                while not self.over:
                    if select.select([tun], [], [], max(0, held[0][0] - now()) if held else 1)[0]:
                        held.append((now() + seconds, tun.read(65536)))
                    while held and held[0][0] <= now():
                        tun.write(held.popleft()[1])
        later(relay)
        ip(f"""link set delay txqueuelen 10000 up
            route add default dev delay table 1
            rule add priority 1 iif lo table main
            rule add priority 2 iif delay table main
            rule add priority 3 from {self.ip[name]} table 1
            rule add priority 4 to {self.ip[name]} table 1""")
