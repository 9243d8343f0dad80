/* SPDX-License-Identifier: MIT */
/* This module has no API. Linking it makes Date() and ContinuousClock.now return virtual time inside `simulate`, and
   lets a test use `clock: .virtual`. */
