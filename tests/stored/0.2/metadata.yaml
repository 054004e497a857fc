name: quorate
display-name: Quorate
summary: Highly available key-value store that speaks etcd's API.
description: |
  Quorate keeps small, important data - configuration, service discovery, locks, elections - on an
  odd number of machines and goes on while a majority of them is there. Unmodified etcd clients
  work with it.

  One unit is a cluster of one. Further units join it by themselves, leave it in order when they
  are removed, and are replaced when they are lost. The charm carries the store, so that it
  deploys without network access; no option has to be set.
maintainers:
  - Quorate <https://github.com/quorate/quorate/issues>
website: https://github.com/quorate/quorate
source: https://github.com/quorate/quorate
issues: https://github.com/quorate/quorate/issues
tags:
  - databases
  - distributed

assumes:
  - juju >= 2.9.0

provides:
  client:
    interface: etcd
    optional: true
  db:
    interface: etcd
    optional: true
  proxy:
    interface: etcd-proxy
    optional: true
  cos-agent:
    interface: cos_agent
    limit: 1
    optional: true

requires:
  certificates:
    interface: tls-certificates
    limit: 1
    optional: true
  s3-credentials:
    interface: s3
    limit: 1
    optional: true

peers:
  cluster:
    interface: etcd-raft

storage:
  data:
    type: filesystem
    description: |
      Where the store keeps its data, in a directory of its own. Without it the data is on the
      machine's root disk. Every write waits for this disk: choose a fast one.
    minimum-size: 1G
    multiple:
      range: 0-1

resources:
  release:
    type: file
    filename: quorate.tar.gz
    description: |
      A release archive to run instead of the one the charm carries, for models without network
      access. Used while the option bin-source is empty and the option source-sum has its sum;
      without a sum it is never run. Attach an empty file to take it back.
