name: quorate
display-name: Quorate
summary: Highly available key-value store that speaks etcd's API.
description: |
  Quorate stores small, critical data (configuration, service discovery, locks, elections) on an odd
  number of machines and stays available while a quorum of them is up. Unmodified etcd clients work
  with it.

  One unit forms a single-member cluster. Additional units join automatically, leave cleanly when
  they are removed, and are replaced when they are lost. The charm bundles the server, so it deploys
  without network access, and no option is required.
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
  etcd-client:
    interface: etcd_client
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
  client-certificates:
    interface: tls-certificates
    limit: 1
    optional: true
  s3-credentials:
    interface: s3
    limit: 1
    optional: true
  azure-credentials:
    interface: azure_storage
    limit: 1
    optional: true
  gcs-credentials:
    interface: gcs
    limit: 1
    optional: true

peers:
  cluster:
    interface: etcd-raft

storage:
  data:
    type: filesystem
    description: |
      Storage for the member's data directory. Without it, the data is on the machine's root disk.
      Every write waits for an fsync on this disk, so choose a fast one.
    minimum-size: 1G
    multiple:
      range: 0-1

resources:
  release:
    type: file
    filename: quorate.tar.gz
    description: |
      A release archive to run instead of the release bundled with the charm, for models without
      network access. Used only while option bin-source is empty and option source-sum is set to its
      checksum. Attach an empty file to remove it.
  snapshot:
    type: file
    filename: snapshot.tar.gz
    description: |
      An etcd or Quorate snapshot for action restore with snapshot=true, compressed with gzip or in
      a .tar.gz archive. Attaching it restores nothing by itself. An empty file means none.
