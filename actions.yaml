health:
  description: |
    Ask every member and the cluster as a whole how they are: healthy, degraded or down, with who is
    meant and what to do. Fails while clients are refused something.
  additionalProperties: false
cluster-string:
  description: |
    Show the members as name=peer-url,name=peer-url, the text the endpoint proxy publishes, and the
    same for the client addresses.
  additionalProperties: false
member-list:
  description: |
    List the members with id, name, peer and client addresses, and which one leads or still learns.
  additionalProperties: false
compact:
  description: |
    Forget the history of all keys before a revision; the newest value of each key stays. The space
    becomes free for new data.
  params:
    revision:
      type: integer
      minimum: 1
      description: |
        The revision to compact at. Without it: the current one.
    physical:
      type: boolean
      default: false
      description: |
        Answer only when the data is gone from the database file as well.
  additionalProperties: false
defrag:
  description: |
    Give the space that compact has freed in the database of this unit's member back to the machine,
    and tell the size before and after. Nobody waits for it, and it is never needed: the store uses
    that space again, and gives back by itself what is more than a quarter of the database.
  additionalProperties: false
alarm-list:
  description: |
    List the raised alarms: NOSPACE (the quota is used up) and CORRUPT (members differ), with the
    member that raised each.
  additionalProperties: false
alarm-disarm:
  description: |
    Take back all raised alarms. Free space first (delete keys, compact) when one of them is NOSPACE;
    else it comes back.
  additionalProperties: false
package-client-credentials:
  description: |
    Put a client's certificate, its key and the authorities to trust into an archive on this unit, to
    be fetched with juju scp; the results have its path. Needs TLS.
  additionalProperties: false
renew-certificates:
  description: |
    Ask for new certificates for this unit now, with new keys. They are used as soon as they are
    there; nothing is restarted.
  params:
    authority:
      type: boolean
      default: false
      description: |
        On the Juju leader, replace the application's own authority as well: all units get new
        certificates, and the old authority is trusted until nobody uses it and tls-grace is over.
  additionalProperties: false
rollback-release:
  description: |
    Run the release this unit ran before the current one, and wait until the member is ready with
    it. The options bin-source and source-sum stay as they are, and the release left behind is not
    taken again until they change.
  additionalProperties: false
create-backup:
  description: |
    Make a backup now, in the bucket of relation s3-credentials or in backup-directory. Clients are
    served meanwhile.
  params:
    incremental:
      type: boolean
      default: false
      description: |
        Save only what has changed since the last backup.
  additionalProperties: false
list-backups:
  description: |
    List the full backups and the last incremental one after each, oldest first, with id, revision
    and time. Works while the cluster is down.
  additionalProperties: false
restore:
  description: |
    Take the whole application back to a backup; give backup-id, revision or time. Run it on one
    unit, also when the majority is lost: the others follow by themselves. Every unit keeps its
    earlier data in a folder beside the new ones.
  params:
    backup-id:
      type: string
      description: |
        The id of a backup, as create-backup and list-backups tell it.
    revision:
      type: integer
      minimum: 1
      description: |
        The last revision to restore.
    time:
      type: string
      description: |
        Take the last backup up to this time, in RFC 3339: 2026-03-01T14:30:00Z.
    line:
      type: integer
      minimum: 1
      description: |
        Look for revision or time in this line of list-backups instead of the newest. Every new
        application and every restore begins a line.
  additionalProperties: false
