health:
  description: |
    Report the health of every member and of the cluster (healthy, degraded or down), with the
    affected units and the remedy. Fails while the cluster rejects client requests. The result
    connect is a command that writes a key.
  additionalProperties: false
cluster-string:
  description: |
    Show the members as name=peer-url,name=peer-url, as endpoint proxy publishes them, and the same
    list with client URLs.
  additionalProperties: false
member-list:
  description: |
    List the members with their ID, name, peer URLs, client URLs and role, such as leader or
    learner, and their Quorate versions.
  additionalProperties: false
compact:
  description: |
    Discard the history of all keys before a revision. The newest value of each key is kept, and the
    freed space is reused for new data.
  params:
    revision:
      type: integer
      minimum: 1
      description: |
        The revision to compact at. Defaults to the current revision.
    physical:
      type: boolean
      default: false
      description: |
        Wait until the compacted data is also removed from the database file.
  additionalProperties: false
defrag:
  description: |
    Return the space freed by compaction in this unit's database to the file system, and report the
    size before and after. It does not block clients and is never required: Quorate reuses free
    space, and returns it automatically when it exceeds a quarter of the database.
  additionalProperties: false
usage:
  description: |
    Show which prefixes and keys take the most space, with their live and history bytes. The results
    contain key names, but no values.
  params:
    prefix:
      type: string
      description: |
        Count only the keys with this prefix. Defaults to all keys.
    depth:
      type: integer
      minimum: 0
      maximum: 16
      default: 2
      description: |
        Levels of /-separated prefixes to show.
    v2:
      type: boolean
      default: false
      description: |
        Count the keys of the v2 API.
  additionalProperties: false
limit:
  description: |
    Set or remove the limit of one prefix, user or address. Values that you omit are kept, and -1
    removes one value. Without parameters, list the limits with their usage.
  params:
    prefix:
      type: string
      description: |
        The key prefix to limit.
    user:
      type: string
      description: |
        The name of the etcd user to limit.
    address:
      type: string
      description: |
        The client IP address to limit.
    bytes:
      type: integer
      minimum: -1
      description: |
        For a prefix, the size of its live keys and values.
    keys:
      type: integer
      minimum: -1
      description: |
        For a prefix, the number of its live keys.
    calls-per-second:
      type: integer
      minimum: -1
      description: |
        For a user or address, the request rate on each member.
    bytes-per-second:
      type: integer
      minimum: -1
      description: |
        For a user or address, the traffic on each member.
    watches:
      type: integer
      minimum: -1
      description: |
        For a user or address, the open watches on each member.
    leases:
      type: integer
      minimum: -1
      description: |
        For a user or address, the live leases granted through each member.
    report-only:
      type: boolean
      description: |
        Only count the requests above the limit; false enforces the limit.
    remove:
      type: boolean
      description: |
        Remove the whole limit.
  additionalProperties: false
alarm-list:
  description: |
    List the active alarms and the member that raised each: NOSPACE (the quota is exceeded) and
    CORRUPT (the members' data differs).
  additionalProperties: false
alarm-disarm:
  description: |
    Clear all alarms. For NOSPACE, free space first (delete keys and compact), or the alarm is
    raised again.
  additionalProperties: false
package-client-credentials:
  description: |
    Write a client certificate, its key and the CA certificates to an archive on this unit, with a
    file client.env to source. The results give the path to fetch with juju scp. Requires TLS.
  additionalProperties: false
renew-certificates:
  description: |
    Request new certificates with new keys for this unit now. They are used as soon as they are
    issued, without a restart.
  params:
    authority:
      type: boolean
      default: false
      description: |
        Also replace the application's built-in CA; run this on the Juju leader. All units get new
        certificates. The old CA stays trusted until no unit uses it and tls-grace has passed.
        Without confirm, the action only shows this plan and the command to run.
    confirm:
      type: string
      description: |
        The token that the action shows for authority=true. It expires after 15 minutes, or when the
        CA changes.
  additionalProperties: false
pre-refresh-check:
  description: |
    Check that the application is ready for juju refresh or another release: the cluster is healthy,
    all units are active members, and no earlier refresh is unfinished. Changes nothing.
  additionalProperties: false
resume-refresh:
  description: |
    Continue a refresh that option pause-after-unit-refresh has paused. Run it on any unit. Fails
    unless the refreshed units run the new release and the cluster is healthy.
  additionalProperties: false
rebuild-cluster:
  description: |
    Recover from quorum loss. Without confirm, it changes nothing and shows the survivor with the
    newest log, the writes that may be lost, and the command to run. With confirm, that survivor
    starts a new cluster, and the other units archive their data and join it. A unit with writes
    that the new cluster lacks keeps its data, and its status says how to choose.
  params:
    confirm:
      type: string
      description: |
        The token that the action shows without this parameter. It expires after 15 minutes, or when
        the cluster or the survivors change.
  additionalProperties: false
rollback-release:
  description: |
    Roll this unit back to its previous release and wait until the member is ready. The options
    bin-source and source-sum are not changed, and the rolled-back release is not used again until
    they change. Refused if the previous release cannot read the member's database.
  additionalProperties: false
create-backup:
  description: |
    Create a backup now: in the related S3, Azure or GCS bucket, in backup-directory, or else on
    this unit's disk. The cluster keeps serving clients.
  params:
    incremental:
      type: boolean
      default: false
      description: |
        Save only the changes since the last backup.
  additionalProperties: false
list-backups:
  description: |
    List the full backups and the last incremental backup after each, oldest first, with ID,
    revision and time. Works while the cluster is down.
  additionalProperties: false
undo-deletion:
  description: |
    Write back the keys that the last deletion under a prefix has removed, while the cluster runs.
    Keys that exist keep their values, and nothing is deleted.
  params:
    prefix:
      type: string
      description: |
        The deleted key, or a prefix of the deleted keys.
    revision:
      type: integer
      minimum: 1
      description: |
        Write back all missing keys that existed at this revision, to undo several deletions.
    dry-run:
      type: boolean
      default: false
      description: |
        List the keys, and write nothing.
  required: [prefix]
  additionalProperties: false
restore:
  description: |
    Restore the whole application from a backup or a snapshot file; specify one of backup-id,
    revision, time and snapshot. Without confirm, it changes nothing and shows whose data it is, from
    when, and the command to run. With confirm, this unit starts a new cluster, and the other units
    stop serving, archive their data and join it. Also works after quorum loss.
  params:
    backup-id:
      type: string
      description: |
        The ID of a backup, as shown by create-backup and list-backups.
    revision:
      type: integer
      minimum: 1
      description: |
        The last revision to restore.
    time:
      type: string
      description: |
        Restore the last backup up to this time, in RFC 3339 format: 2026-03-01T14:30:00Z.
    line:
      type: integer
      minimum: 1
      description: |
        The timeline to search for revision or time instead of the newest; list-backups shows its
        number as "line". Every new application and every restore starts a new timeline. Required if
        the newest timeline may be the wrong one; the action then fails and lists the candidates.
    snapshot:
      type: boolean
      description: |
        Restore the file that is attached as resource snapshot.
    skip-hash-check:
      type: boolean
      description: |
        Accept a snapshot without a checksum, such as a copy of etcd's member/snap/db.
    confirm:
      type: string
      description: |
        The token that the action shows without this parameter. It expires after 15 minutes, when the
        cluster or the selected data changes, or when this unit's member restarts.
  additionalProperties: false
