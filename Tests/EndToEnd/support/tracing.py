# SPDX-License-Identifier: MIT
"""Asks the system whether it permits tracing. A broken tracer must not skip its own tests."""

import ctypes
import errno
import os
import pathlib
import platform
import shutil
import struct
import subprocess

PTRACE, PROCESS_VM_READV, SECCOMP = 101, 310, 317
LIBC = ctypes.CDLL(None, use_errno=True)


def is_permitted():
    """Returns false on another platform, or if a security policy denies ptrace or seccomp."""
    if (platform.system(), platform.machine()) != ("Linux", "x86_64"):
        return False

    # Permitted calls fail with other errors here, because they have no process and no filter.
    for number in (PTRACE, SECCOMP):
        LIBC.syscall(*map(ctypes.c_long, (number, 1, 0, 0, 0)))
        if ctypes.get_errno() in (errno.EPERM, errno.EACCES, errno.ENOSYS):
            return False

    yama = pathlib.Path("/proc/sys/kernel/yama/ptrace_scope")
    scope = int(yama.read_text()) if yama.exists() else 0
    return scope < 2 or (scope == 2 and os.geteuid() == 0)


def break_call(number, error):
    """Makes a system call fail with an error number, in this process and its children."""
    load, jump_if_equal, finish = 0x20, 0x15, 0x06
    fail, allow = 0x50000, 0x7FFF0000
    instructions = [
        (load, 0, 0, 0),
        (jump_if_equal, 0, 1, number),
        (finish, 0, 0, fail | error),
        (finish, 0, 0, allow),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *i) for i in instructions))
    program = struct.pack("HP", len(instructions), ctypes.addressof(code))

    no_new_privileges, set_filter = 38, 1
    LIBC.prctl(*map(ctypes.c_long, (no_new_privileges, 1, 0, 0, 0)))
    if LIBC.syscall(*map(ctypes.c_long, (SECCOMP, set_filter, 0)), program) != 0:
        raise OSError(ctypes.get_errno(), "seccomp")


def has_namespaces(**options):
    """Returns true if the system lets us mount an overlay in namespaces of our own.

    The options are those of `subprocess.run`, for asking as another user.
    """
    script = "mount -t tmpfs none /tmp && mkdir /tmp/a /tmp/b && mount -t overlay -o lowerdir=/tmp/a:/tmp/b none /tmp/a"
    user = [] if os.geteuid() == 0 and not options else ["--map-root-user"]
    command = [
        "unshare",
        *user,
        "--mount",
        "--net",
        "--pid",
        "--fork",
        "--mount-proc",
        "sh",
        "-c",
        script,
    ]
    if not shutil.which("unshare"):
        return False
    return subprocess.run(command, capture_output=True, check=False, **options).returncode == 0
