# The charm that `cargo xtask charm` packs lists only the architecture it was built for.
# 26.04 has a charm file of its own: `cargo xtask charm --base 26.04`.
bases:
  - name: ubuntu
    channel: "22.04"
    architectures:
      - amd64
      - arm64
  - name: ubuntu
    channel: "24.04"
    architectures:
      - amd64
      - arm64
  - name: ubuntu
    channel: "26.04"
    architectures:
      - amd64
      - arm64
