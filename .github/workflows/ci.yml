# SPDX-License-Identifier: MIT
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-24.04
    # Ubuntu has Chromium only as a snap, which containers cannot install.
    container: swift:6.3-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: .ci/run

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

  macos:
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
