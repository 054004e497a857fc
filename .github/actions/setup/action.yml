name: Set up the build
description: Installs the lint and test tools in a Debian container with Rust, and restores the build cache.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        rustup component add clippy rustfmt
        apt-get update
        apt-get install --yes --no-install-recommends python3-pip
    - uses: taiki-e/install-action@v2
      with:
        tool: cargo-nextest,cargo-deny
    - uses: Swatinem/rust-cache@v2
