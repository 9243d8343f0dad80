#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# SwiftPM, Swift 6.3.1: `swift build` exits with status 0 if its compiler was killed, as Linux does when memory is short.
#
# It prints "Build cancelled!", and there is no binary. A script that relies on the exit status continues without one, or with
# the binary of an earlier build. Look for the words "Build complete!", or for the file.
#
# Exits with 1 if the status is no longer 0.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

mkdir -p Sources/Example
cat > Package.swift << 'END'
// swift-tools-version: 6.0
import PackageDescription
let package = Package(name: "Example", targets: [.executableTarget(name: "Example")])
END
echo 'print("built")' > Sources/Example/main.swift
# Enough to compile for some seconds.
for number in $(seq 300); do
    echo "func f$number(_ a: Int) -> [String: Int] { [\"a\": a + $number].merging([\"b\": 1]) { \$0 + \$1 }.mapValues { \$0 + 1 } }"
done > Sources/Example/functions.swift

swift build > log 2>&1 &
build=$!
# Only among the processes of this build.
until compiler=$(pgrep -P "$build" -f -- "-module-name Example "); do
    kill -0 "$build"
    sleep 0.2
done
kill -KILL "$compiler"
status=0
wait "$build" || status=$?
swift --version 2> /dev/null | head -n 1
tail -n 1 log
echo "exit status: $status"
[ -e .build/debug/Example ] || echo "There is no binary."
[ "$status" = 0 ]
