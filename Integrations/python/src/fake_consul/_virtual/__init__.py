# SPDX-License-Identifier: MIT
"""Runs unchanged code in virtual time. See docs/running-user-code.md in the repository."""
