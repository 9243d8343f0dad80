# SPDX-License-Identifier: MIT
"""Puts a built `fake-consul` into the wheel, and names the platforms that it runs on.

Usage: FAKE_CONSUL_BINARY=path/to/fake-consul pip wheel --no-deps --wheel-dir dist Integrations/python
"""

import os
import re
import struct
import subprocess
from pathlib import Path

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

MACH_O_64 = b"\xcf\xfa\xed\xfe"
MACH_O_MACHINES = {0x01000007: "x86_64", 0x0100000C: "arm64"}
BUILD_VERSION = 0x32  # the load command LC_BUILD_VERSION

# The libraries that every Linux has which the manylinux tags stand for (PEP 600).
MANYLINUX_LIBRARIES = re.compile(r"(ld-linux.*|lib(c|dl|gcc_s|m|pthread|rt|stdc\+\+))\.so\.\d+")


class BinaryHook(BuildHookInterface):
    def initialize(self, version, build_data):
        binary = Path(os.environ.get("FAKE_CONSUL_BINARY", ""))
        if not binary.is_file():
            raise SystemExit(
                "Set FAKE_CONSUL_BINARY to a built fake-consul: the wheel contains it."
            )
        build_data["shared_scripts"] = {str(binary.absolute()): "fake-consul"}
        build_data["pure_python"] = False
        build_data["tag"] = "py3-none-" + platform_tag(binary)


def platform_tag(binary: Path) -> str:
    """The wheel tag of the systems that can run the binary."""
    with binary.open("rb") as file:
        is_mac = file.read(4) == MACH_O_64
    return macos_tag(binary.read_bytes()) if is_mac else linux_tag(describe(binary))


def describe(binary: Path) -> str:
    """What `objdump` says of the binary's format and the libraries that it needs."""
    done = subprocess.run(["objdump", "-p", str(binary)], capture_output=True, text=True)
    if done.returncode != 0:
        raise SystemExit(f"{binary} is not a program: {done.stderr.strip()}")
    return done.stdout


def linux_tag(description: str) -> str:
    """The oldest glibc that has every symbol the binary asks for.

    A binary that needs more libraries, such as Swift's own, gets a tag that PyPI refuses.
    """
    machine = "aarch64" if "littleaarch64" in description else "x86_64"
    foreign = [
        name
        for name in re.findall(r"NEEDED\s+(\S+)", description)
        if not MANYLINUX_LIBRARIES.fullmatch(name)
    ]
    if foreign:
        return "linux_" + machine
    minor = max(int(version) for version in re.findall(r"GLIBC_2\.(\d+)", description))
    return f"manylinux_2_{minor}_{machine}"


def macos_tag(binary: bytes) -> str:
    """The oldest macOS that the binary was built for, from its Mach-O header."""
    machine, _, _, count = struct.unpack_from("<4I", binary, 4)
    offset = 32
    for _ in range(count):
        command, size, _, oldest = struct.unpack_from("<4I", binary, offset)
        if command == BUILD_VERSION:
            return f"macosx_{oldest >> 16}_0_{MACH_O_MACHINES[machine]}"
        offset += size
    raise SystemExit("The binary does not say which macOS it needs.")
