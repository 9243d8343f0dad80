// SPDX-License-Identifier: MIT

// The overloads for arrays must be visible in every file. They are a module of their own, because a debug build can
// inline a function from another module, but not from another file.
@_exported import FakeConsulCollections
