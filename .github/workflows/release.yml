name: Release

on:
  push:
    tags: ["v*"]
  # A manual run builds everything and publishes nothing, also if it is started on a tag.
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - if: github.ref_type == 'tag'
        run: .ci/release check "$GITHUB_REF_NAME"

  build:
    name: build (${{ matrix.architecture }})
    needs: version
    strategy:
      # Let the other architecture finish, so that only the failed job has to run again.
      fail-fast: false
      matrix:
        include:
          - architecture: amd64
            runner: ubuntu-24.04
          - architecture: arm64
            runner: ubuntu-24.04-arm
    runs-on: ${{ matrix.runner }}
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
        with:
          # Published files must not depend on the output of other runs.
          cache: "false"
      - run: rustup component add llvm-tools
      - run: .ci/release build
        env:
          QUORATE_TEST_REQUIRE_TOOLS: "1"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.architecture }}
          path: target/publish/${{ matrix.architecture }}
          if-no-files-found: error

  merge:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          path: target/publish
      - run: .ci/release merge
      - uses: actions/upload-artifact@v4
        with:
          name: all
          path: target/publish/all
          if-no-files-found: error

  # Every other job that publishes needs this one, and is skipped with it.
  github:
    if: github.event_name == 'push'
    needs: merge
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      attestations: write
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: all
          path: target/publish/all
      - uses: actions/attest-build-provenance@v3
        with:
          subject-path: target/publish/all/*
      # gh keeps the release a draft until every file is uploaded.
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: |
          source=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME
          notes="[Changelog]($source/CHANGELOG.md), [install]($source/docs/guide/install.md), [upgrade]($source/docs/guide/upgrade.md)"
          gh release create "$GITHUB_REF_NAME" target/publish/all/* --verify-tag --prerelease="$PRERELEASE" \
            --title "Quorate ${GITHUB_REF_NAME#v}" --notes "$notes"

  charmhub:
    needs: github
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          # The tags show whether a newer version is released.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: all
          path: target/publish/all
      - run: sudo snap install charmcraft --classic
      - run: .ci/publish charm "$GITHUB_REF_NAME"
        env:
          CHARMCRAFT_AUTH: ${{ secrets.CHARMCRAFT_AUTH }}

  registry:
    needs: github
    # This runner has skopeo, helm and jq.
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      attestations: write
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: all
          path: target/publish/all
      - id: pushed
        run: .ci/publish oci "$GITHUB_REF_NAME" >>"$GITHUB_OUTPUT"
        env:
          OCI_REPOSITORY: ${{ vars.OCI_REPOSITORY }}
          OCI_USERNAME: ${{ vars.OCI_USERNAME }}
          OCI_PASSWORD: ${{ secrets.OCI_PASSWORD }}
      - if: steps.pushed.outputs.image
        uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ vars.OCI_REPOSITORY }}/quorate
          subject-digest: ${{ steps.pushed.outputs.image }}
      - if: steps.pushed.outputs.chart
        uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ vars.OCI_REPOSITORY }}/charts/quorate
          subject-digest: ${{ steps.pushed.outputs.chart }}
