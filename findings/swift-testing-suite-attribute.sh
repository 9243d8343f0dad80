#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Swift Testing, Swift 6.3.1: a file with a test takes longer to compile for every `@Suite` in the OTHER files.
#
# The compiler expands the attribute of every type at the top level of the module, and each time the macro parses the
# whole type. In a debug build, this happens again for each batch of about 25 files, so a large test target can spend
# minutes on it. The attribute is optional: a type with @Test functions is a suite without it.
#
# Seen with 300 suites of 20 lines in other files, for a file with one empty test:
#     without @Suite: 103 ms, with @Suite: 4330 ms
# Exits with 1 if the attribute no longer costs at least three times as much.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

tools=$(dirname "$(realpath "$(command -v swiftc)")")
plugins=$tools/../lib/swift/host

# Prints the CPU time in milliseconds that one file takes next to 300 suites: ATTRIBUTE
measure() {
    local number
    for number in $(seq 300); do
        {
            echo "import Testing"
            echo "$1 struct Suite$number {"
            for line in $(seq 20); do echo "    func function$line() -> [Int] { [1, 2, 3].map { \$0 + $line } }"; done
            echo "}"
        } > "suite$number.swift"
    done
    printf "import Testing\n@Test func one() {}\n" > main-file.swift
    TIMEFORMAT="%U"
    { time "$tools/swift-frontend" -frontend -typecheck -parse-as-library -module-name Example \
        -in-process-plugin-server-path "$plugins/libSwiftInProcPluginServer.so" -plugin-path "$plugins/plugins" \
        -plugin-path "$plugins/plugins/testing" -primary-file main-file.swift suite*.swift; } 2>&1 | tail -n 1 | tr -d .
}

without=$((10#$(measure "")))
with=$((10#$(measure "@Suite")))
"$tools/swiftc" --version 2> /dev/null | head -n 1
echo "without @Suite: $without ms, with @Suite: $with ms"
[ "$with" -ge $((without * 3)) ]
