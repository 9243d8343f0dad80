// SPDX-License-Identifier: MIT

// The primitives are part of the library. They are a module of their own only so that debug builds can optimize them.
@_exported import FakeConsulPrimitives
