# shellcheck shell=bash
# An organisation's CA, further names, a secondary address and backups on a small disk.

# new_ca NAME FLAG...
new_ca() {
    openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj "/DC=com/DC=example/CN=$1" -keyout "$1.key" -out "$1.pem" \
        -addext keyUsage=critical,keyCertSign "${@:2}" 2>/dev/null
}

# connect_as NAME: as a client that trusts only the organisation's root CA.
connect_as() {
    curl --silent --show-error --fail --cacert company.pem --cert tls/root.pem --key tls/root.key \
        --connect-to "$1::10.0.0.1:" "https://$1:2379/version"
}

step_own_ca_signs_the_certificates() {
    new_ca company -addext 'nameConstraints=critical,permitted;DNS:example.com,permitted;IP:10.0.0.0/255.0.0.0'
    new_ca team -CA company.pem -CAkey company.key
    cat company.pem >>team.pem
    printf '%s\n' 'hosts: [10.0.0.1]' "package: $QUORATE_TEST_PACKAGE" 'certificate-names: [etcd.example.com]' \
        'ca: {cert: team.pem, key: team.key}' 'backup: {flags: [--incremental-every=1s]}' \
        'settings: {auto-compaction-retention: 3s}' >cluster.yaml
    with_key ca '{cert: team.pem, key: company.key}' changes_nothing refuses company.key cluster up
    cluster up
    connect_as etcd.example.com
    add_application
    as_app app 1 put app/a x
}

step_rest_of_the_organisation_has_no_access() {
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=root -keyout other.key -out other.pem -CA company.pem -CAkey company.key \
        -addext basicConstraints=CA:false 2>/dev/null
    cat company.pem >>other.pem
    rejects_key 1 other
    quoratectl tls revoke app
    cluster up
    rejects_key 1 app/app
}

step_name_is_added_without_a_restart() {
    on 1 systemctl show -p MainPID quorate >pid
    refuses 'subject name' connect_as db.example.com
    set_key certificate-names '[etcd.example.com, db.example.com, 10.0.0.50]'
    cluster up
    connect_as db.example.com
    connect_as 10.0.0.50
    on 1 systemctl show -p MainPID quorate | diff pid -
}

step_misspelled_backup_flag_is_refused() {
    with_key backup '{flags: [--keep-days=14]}' changes_nothing refuses keep-days cluster up --yes
}

step_host_joins_with_its_secondary_address() {
    on 2 ip address add 10.0.0.12/24 dev eth0
    set_hosts 1 12
    cluster up --yes --wait 90s
    as_root put app/b x --endpoints 10.0.0.12:2379
    set_hosts 1
    cluster up --yes
}

# All revisions together exceed the free space.
step_backups_leave_the_member_its_disk_space() {
    leave_free 1 180
    for _ in {1..200}; do head -c 1000000 /dev/urandom | as_root put state --command-timeout 30s >/dev/null; done
    eventually refuses 'backups .* lack of disk space' cluster status
    refuses 'backups .* lack of disk space' as_root status
    on 1 quoratectl backup verify --from /var/backups/quorate
}

step_destroy_keeps_the_organisations_key() {
    cluster destroy --no-backup --yes
    if grep -rl 'PRIVATE KEY' tls || compgen -G 'last-backup-*'; then fail "a key or a backup is left"; fi
    test -s team.key
}

step_revocation_outlives_the_cluster() {
    free_disk 1
    cluster up
    connect_as etcd.example.com
    rejects_key 1 app/app
}
