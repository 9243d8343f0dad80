// SPDX-License-Identifier: MIT

// The system's C library. Import this module instead of Glibc or Darwin, so that no other file needs a platform check.

#if canImport(Darwin)
@_exported import Darwin
#else
@_exported import Glibc
#endif
