name: Juju

on:
  schedule:
    - cron: "43 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  lifecycles:
    name: Juju ${{ matrix.juju }} on LXD
    strategy:
      fail-fast: false
      matrix:
        juju: ["3.6", "4.0"]
    # Not in a container: LXD and Juju are snaps.
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          # The refresh starts from a release that is built from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Free disk space for three builds and eight containers
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - name: Install Rust and etcdctl
        run: |
          rustup toolchain install 1.100 --profile minimal
          rustup default 1.100
          sudo apt-get update
          sudo apt-get install --yes etcd-client
      - name: Set up LXD
        run: |
          sudo snap install lxd
          # A new group would not apply to this job's processes. The runner's user is in adm already.
          sudo snap set lxd daemon.group=adm
          sudo snap restart lxd
          sudo lxd waitready --timeout 120
          sudo lxd init --auto
          sudo lxc network set lxdbr0 ipv6.address=none
          # The runner's Docker drops forwarded packets.
          sudo iptables --policy FORWARD ACCEPT
      - name: Bootstrap a controller
        run: |
          sudo snap install juju --channel ${{ matrix.juju }}/stable
          mkdir -p ~/.local/share
          juju bootstrap localhost --model-default enable-os-upgrade=false
      - run: cargo xtask test --juju
