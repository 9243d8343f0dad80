// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

exit(CommandLineTool.run(Array(CommandLine.arguments.dropFirst())))
