# Builds and tests the files of a release, and keeps them as an artifact. It publishes nothing.
# This workflow is linted, but has never run.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  dist:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: sim/examples/go/go.mod
          cache: false
      - run: .ci/install just
      - run: just dist
      - run: .ci/installed dist
      - run: .ci/archives dist
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist/
          if-no-files-found: error
