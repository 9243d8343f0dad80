#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# SwiftPM, Swift 6.3.1: an incremental debug build keeps code that uses the old layout of a struct from another module.
#
# A struct of module A gets another stored property. Module B nests that struct in its own, and a file of the executable
# only names B's outer type. That file is not compiled again, although the size of that type has changed.
# Here it only prints the old size. In our tests, such a file has corrupted memory. A clean build cures it.
#
# Exits with 1 if the incremental build prints the same size as a clean one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

mkdir -p Sources/{A,B,Example}
cat > Package.swift << 'END'
// swift-tools-version: 6.0
import PackageDescription
let package = Package(
    name: "Example",
    targets: [
        .target(name: "A"),
        .target(name: "B", dependencies: ["A"]),
        .executableTarget(name: "Example", dependencies: ["B"]),
    ]
)
END
echo 'public struct Inner { var first = 0 }' > Sources/A/Inner.swift
printf 'import A\npublic struct Middle { let inner: Inner }\n' > Sources/B/Middle.swift
echo 'public struct Outer { let middle: Middle }' > Sources/B/Outer.swift
printf 'import B\nfunc size() -> Int { MemoryLayout<Outer>.size }\n' > Sources/Example/Size.swift
echo 'print(size())' > Sources/Example/main.swift

size() { swift build > /dev/null && .build/debug/Example; }
first=$(size)
echo 'public struct Inner { var first = 0, second = 0 }' > Sources/A/Inner.swift
incremental=$(size)
rm -r .build
clean=$(size)

swift --version 2> /dev/null | head -n 1
echo "before the change: $first, incremental build: $incremental, clean build: $clean"
[ "$incremental" != "$clean" ]
