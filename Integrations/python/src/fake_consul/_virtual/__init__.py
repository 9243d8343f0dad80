# SPDX-License-Identifier: MIT
"""Runs unchanged code in virtual time. ARCHITECTURE.md in the repository explains the design."""
