# SPDX-License-Identifier: MIT
# A tag like v1.2.3 publishes binaries, Python wheels and a container image. Before the first release, add this workflow
# as a trusted publisher of the project fake-consul on PyPI, with the environment pypi.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

env:
  # Each gets an image that behaves like that release.
  CONSUL_VERSIONS: "1.16 1.17 1.18 1.19 1.20 1.21 1.22 2.0 2.1"

defaults:
  run:
    shell: bash

jobs:
  linux:
    strategy:
      matrix:
        include:
          - { machine: x86_64, runner: ubuntu-24.04 }
          - { machine: aarch64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    env:
      MACHINE: ${{ matrix.machine }}
      TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build the image, and extract the binary
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}-$MACHINE
          docker build --tag "$image" .
          docker cp "$(docker create "$image")":/bin/consul fake-consul
          echo "image=$image" >> "$GITHUB_ENV"
      - name: Pack
        run: .ci/pack fake-consul "linux-$MACHINE"
      - name: Push the image
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          docker push "$image"
          # These builds take everything but a variable from the cache.
          for consul in $CONSUL_VERSIONS; do
            docker build --build-arg "CONSUL_VERSION=$consul" --tag "$image-consul-$consul" .
            docker push "$image-consul-$consul"
          done
      - uses: actions/upload-artifact@v6
        with:
          name: linux-${{ matrix.machine }}
          path: dist
          if-no-files-found: error

  macos:
    strategy:
      matrix:
        machine: [arm64, x86_64]
    runs-on: macos-26
    timeout-minutes: 60
    permissions:
      contents: read
    env:
      MACHINE: ${{ matrix.machine }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build
        run: |
          binary=$(bin/build-release --arch "$MACHINE")
          strip -o fake-consul "$binary"
          # A changed binary needs a new signature to run on Apple silicon.
          codesign --force --sign - fake-consul
      - name: Pack
        run: .ci/pack fake-consul "macos-$MACHINE"
      - uses: actions/upload-artifact@v6
        with:
          name: macos-${{ matrix.machine }}
          path: dist
          if-no-files-found: error

  image:
    needs: [linux, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      packages: write
    env:
      TOKEN: ${{ github.token }}
    steps:
      - name: Create a multi-platform manifest
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}
          version=${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          docker buildx imagetools create --tag "$image:$version" --tag "$image:latest" \
            "$image:$version-x86_64" "$image:$version-aarch64"
          # Our own versions have three numbers, so a tag with two is always a release of Consul.
          for consul in $CONSUL_VERSIONS; do
            docker buildx imagetools create --tag "$image:$consul" --tag "$image:$version-consul-$consul" \
              "$image:$version-x86_64-consul-$consul" "$image:$version-aarch64-consul-$consul"
          done

  github:
    needs: [linux, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          path: dist
          merge-multiple: true
      - name: Publish the binaries and wheels with their checksums
        run: |
          cd dist
          sha256sum -- * > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes -- *

  pypi:
    needs: [linux, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          path: dist
          merge-multiple: true
      - run: rm dist/*.tar.gz
      - uses: pypa/gh-action-pypi-publish@release/v1
