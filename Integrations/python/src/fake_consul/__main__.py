# SPDX-License-Identifier: MIT
"""`python -m fake_consul` runs the `fake-consul` binary."""

import os
import sys

from ._binary import find_binary
from .errors import FakeConsulError

try:
    binary = find_binary()
except FakeConsulError as error:
    sys.exit(str(error))

os.execv(binary, [binary, *sys.argv[1:]])
