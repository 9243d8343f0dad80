/* SPDX-License-Identifier: MIT */
/* This module has no API. Linking it lets the library see the sleeps of a test's tasks. */
