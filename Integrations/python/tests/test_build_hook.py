# SPDX-License-Identifier: MIT
"""The wheel's platform tag is derived from the binary."""

import struct
import sys
from pathlib import Path

import pytest

pytest.importorskip("hatchling")
sys.path.insert(0, str(Path(__file__).parents[1]))

from build_hook import linux_tag, macos_tag  # noqa: E402

ELF = """
/usr/bin/fake-consul:     file format elf64-x86-64
  NEEDED               libstdc++.so.6
  NEEDED               libc.so.6
  NEEDED               ld-linux-x86-64.so.2
  required from libstdc++.so.6:
    0x056bafd3 0x00 05 CXXABI_1.3
  required from libc.so.6:
    0x06969194 0x00 08 GLIBC_2.14
    0x069691b4 0x00 07 GLIBC_2.34
    0x09691a75 0x00 04 GLIBC_2.2.5
"""


def test_linux():
    assert linux_tag(ELF) == "manylinux_2_34_x86_64"
    assert linux_tag(ELF.replace("elf64-x86-64", "elf64-littleaarch64")) == "manylinux_2_34_aarch64"


def test_a_binary_that_needs_swift_is_for_this_machine():
    assert linux_tag(ELF + "  NEEDED               libswiftCore.so\n") == "linux_x86_64"


def test_macos():
    uuid = struct.pack("<2I16x", 0x1B, 24)
    build_version = struct.pack("<6I", 0x32, 24, 1, 14 << 16 | 2 << 8, 15 << 16, 0)
    header = struct.pack("<8I", 0xFEEDFACF, 0x0100000C, 0, 2, 2, len(uuid + build_version), 0, 0)
    assert macos_tag(header + uuid + build_version) == "macosx_14_0_arm64"
