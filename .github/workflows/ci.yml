# SPDX-License-Identifier: MIT
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_call:
    inputs:
      release:
        description: Also test the release build and its artifacts
        type: boolean
        default: false

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-24.04
    # Ubuntu has Chromium only as a snap, which containers cannot install.
    container:
      image: swift:6.3-bookworm
      # The tests of the image, of the artifacts and with Swift 6.2 create namespaces and mounts.
      options: --privileged
    timeout-minutes: 360
    env:
      OPTION: ${{ (inputs.release || github.event_name == 'schedule') && '--release' || '' }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 curl python3
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run $OPTION

  new-seeds:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    container: swift:6.3-bookworm
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: FAKE_CONSUL_EFFORT=100 FAKE_CONSUL_SEED=$(date -d 00:00 +%s) .ci/new-seeds -Xswiftc -enforce-exclusivity=checked -Xswiftc -assert-config -Xswiftc Debug

  # Unlike the main job's container, this one has Docker's usual restrictions.
  tracer:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    container: swift:6.3-bookworm
    timeout-minutes: 240
    env:
      LANGUAGES: node,java,python,swift
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: apt-get update && apt-get install -y --no-install-recommends default-jdk-headless nodejs python3
      - run: swift build --product fake-consul
      - run: python3 -c 'import tracing; assert tracing.is_permitted()'
        working-directory: Tests/EndToEnd/support
      - run: python3 Tests/EndToEnd/exam/virtual_time.py .build/debug/fake-consul verdicts load real-time

  # The daily run also has Debian's build of Swift 6.2, with lower limits for the type checker: see .ci/oldest-swift.
  oldest-swift:
    runs-on: ubuntu-24.04
    container: swift:6.2-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: swift test

  # SwiftPM has stricter rules for a dependency on a version than on a path, for example about unsafe flags.
  consumer:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { swift: "6.2", no-unsafe-flags: "0" }
          - { swift: "6.3", no-unsafe-flags: "0" }
          - { swift: "6.3", no-unsafe-flags: "1" }
    runs-on: ubuntu-24.04
    container: swift:${{ matrix.swift }}-bookworm
    timeout-minutes: 60
    env:
      FAKE_CONSUL_NO_UNSAFE_FLAGS: ${{ matrix.no-unsafe-flags }}
    steps:
      - uses: actions/checkout@v6
        with:
          path: fake-consul
          fetch-depth: 0
          persist-credentials: false
      - name: Make a copy of Examples depend on a tag
        run: |
          git -C fake-consul tag v999.0.0
          cp -R fake-consul/Examples consumer
          sed -i "s|name: \"fake-consul\", path: \"..\"|url: \"file://$PWD/fake-consul\", exact: \"999.0.0\"|" consumer/Package.swift
          swift package --package-path consumer resolve
          grep -F 999.0.0 consumer/Package.resolved
      - run: swift test --package-path consumer

  # The scheduler of simulation tests reads internals of the concurrency runtime, which a new Swift may change.
  nightly-swift:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    container: swiftlang/swift:nightly-main-jammy
    timeout-minutes: 60
    env:
      FAKE_CONSUL_LONG_TESTS: "1"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: swift test

  macos:
    # It has never run, so it must not block a release for Linux.
    continue-on-error: true
    runs-on: macos-26
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: swift test

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Run the commands in the compose file
        run: bash -exc "$(sed -n 's/^#  *\(docker compose .*\)/\1/p' docs/compose.yaml)"
