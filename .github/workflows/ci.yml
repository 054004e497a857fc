name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The suites install Debian packages, and create namespaces and mounts.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # .ci/run finds the changed paths in the history, and the upgrade tests build the previous release from it.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/run
        env:
          QUORATE_TEST_REQUIRE_TOOLS: "1"
          QUORATE_CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
