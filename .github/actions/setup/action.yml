name: Set up the build
description: >-
  Prepares a privileged Debian container with Rust: installs the lint and test tools, starts Docker, and restores the
  build cache. `cargo xtask lint` and `test` install the remaining tools with apt-get, pip and micromamba.
inputs:
  cache:
    description: Whether to restore and save the build cache.
    default: "true"
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        rustup component add clippy rustfmt
        apt-get update
        apt-get install --yes --no-install-recommends python3-pip docker.io docker-compose
    - uses: taiki-e/install-action@v2
      with:
        tool: cargo-nextest,cargo-deny
    # Without micromamba, the tests that need Helm, kubectl or MinIO are skipped, and lint fails on shell and Go files.
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
        generate-run-shell: false
        post-cleanup: none
    - shell: bash
      run: .github/actions/setup/start-docker
    - if: inputs.cache == 'true'
      uses: Swatinem/rust-cache@v2
