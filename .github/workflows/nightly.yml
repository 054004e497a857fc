name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  CARGO_INCREMENTAL: "0"
  QUORATE_TEST_REQUIRE_TOOLS: "1"

jobs:
  long:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: Failure scenarios
            command: cargo xtask scenarios
          - name: Simulator
            # Each night begins where no earlier one has been.
            command: cargo xtask sim --seed "${GITHUB_RUN_NUMBER}000000" --minutes 60
          - name: Property tests
            command: PROPTEST_RNG_SEED="$GITHUB_RUN_NUMBER" PROPTEST_CASES=2000 cargo test --locked -p quorate-store
          - name: Optimised release
            command: rustup component add llvm-tools && cargo xtask pgo && cargo xtask release
          - name: All tests, extended
            command: PROPTEST_RNG_SEED="$GITHUB_RUN_NUMBER" QUORATE_EXTENDED=1 cargo xtask test --all
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # The suites install Debian packages, and create namespaces and mounts.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build the previous release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: ${{ matrix.command }}
