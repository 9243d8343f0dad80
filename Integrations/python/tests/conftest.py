# SPDX-License-Identifier: MIT

# `simulate` imports these at its first call, and pytester would unload them after such a test.
import fake_consul._template
import fake_consul._virtual.overrides  # noqa: F401

pytest_plugins = ["pytester"]
