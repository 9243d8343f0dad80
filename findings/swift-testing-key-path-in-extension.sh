#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Swift Testing, Swift 6.3.1: `@Test(arguments: words.map(\.count))` doesn't compile in an extension of a suite.
#
# A key path that is used as a function needs a hidden variable, which the compiler takes for a property of the extended
# type. The same attribute compiles in the type itself. To work around it, put the arguments into a static property.
#
# Seen: error: extensions must not contain stored properties
# Exits with 1 if the test compiles in the extension, or if the two controls don't.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

check() {
    printf 'import Testing\nlet words = ["a", "bc"]\n%s\n' "$1" > tests.swift
    swiftc -typecheck -parse-as-library tests.swift 2>&1
}

swiftc --version 2> /dev/null | grep 'Swift version'
test='func length(_ count: Int) {}'
check "struct Words { @Test(arguments: words.map(\.count)) $test }"
check "struct Words { static let counts = words.map(\.count) }; extension Words { @Test(arguments: counts) $test }"
echo "It compiles in the type, and with a static property. In an extension:"
errors=$(check "struct Words {}; extension Words { @Test(arguments: words.map(\.count)) $test }" || true)
grep -m 1 -o 'error: extensions must not contain stored properties' <<< "$errors"
