# shellcheck shell=bash
# A restore to a point in time on hosts 1 to 3. Then 2 and 3 are lost, are replaced by 4, and return.

step_set_up() {
    cluster up 10.0.0.{1,2,3}
    add_application
}

step_destroy_refuses_while_an_unlisted_member_serves() {
    with_key hosts '[10.0.0.1, 10.0.0.2]' changes_nothing refuses '10.0.0.3 serves with the keys' cluster destroy --yes
}

step_ctrl_c_in_destroy_starts_the_members_again() {
    local host pid
    # A member that does not stop keeps the command in its last backup.
    for host in 1 2 3; do
        on "$host" 'mkdir /run/systemd/system/quorate.service.d; touch /run/hold
            printf "[Service]\nExecStopPost=+/bin/sh -c \"while test -e /run/hold; do sleep 0.1; done\"\n" \
                >/run/systemd/system/quorate.service.d/hold.conf; systemctl daemon-reload'
    done
    setsid env --default-signal=INT quoratectl cluster destroy --yes &>~/output &
    pid=$!
    eventually is_a_member_stopping
    kill -INT -- "-$pid"
    for host in 1 2 3; do on "$host" 'rm -r /run/hold /run/systemd/system/quorate.service.d; systemctl daemon-reload'; done
    if wait "$pid"; then fail "destroy was not interrupted"; fi
    printed 'the members were started again'
    if compgen -G 'last-backup-*'; then fail "a partial backup is left"; fi
    for host in 1 2 3; do eventually as_app app "$host" get app/a; done
}

is_a_member_stopping() {
    local host
    for host in 1 2 3; do on "$host" systemctl show -p ActiveState quorate; done | grep deactivating
}

# Host 2 has the last backup before the time, and host 1 has the newest of all.
step_restore_compares_the_backups_of_all_hosts() {
    local host time revision
    for host in 1 2 3; do on "$host" systemctl stop quorate-backup; done
    refuses 'Problem: .*10.0.0.2.*backup' cluster status
    as_root put state good
    back_up 2
    on 2 systemctl stop quorate-backup
    revision=$(revision) time=$(date -u +%FT%T.%NZ)
    as_root put state bad
    back_up 1
    changes_nothing refuses "continues at revision $revision " cluster restore --time "$time"
    prints "continues at revision $revision " cluster restore --time "$time" --yes
    prints good as_root get state
}

step_lost_hosts_are_replaced() {
    local host
    start_writer
    no_write_failed
    as_app app 1 get app/1
    for host in 2 3; do on "$host" 'systemctl kill -s KILL quorate; systemctl stop quorate'; done
    unplug 2 3
    fill_disk 1
    changes_nothing refuses 'disk is full' cluster recover --yes
    free_disk 1
    # ssh cannot reach host 2, but its client port accepts connections.
    plug_in 2
    on 2 systemd-run --unit=other /usr/sbin/sshd -D -p 2379
    eventually on 2 ': </dev/tcp/10.0.0.2/2379'
    cp .ssh/config ssh-config
    printf '%s\n' 'Host 10.0.0.2' 'ProxyCommand false' >>.ssh/config
    refuses '10.0.0.2 still accepts connections' cluster recover --yes
    mv ssh-config .ssh/config
    on 2 systemctl stop other
    unplug 2
    prints 'could still be a quorum' cluster recover --yes
    set_hosts 1 4
    prints 'the old cluster rejects' cluster up --yes
    as_app app 4 put app/old-files x
    as_app tls 4 put app/new-files x
}

step_isolated_old_quorum_rejects_the_new_client_certificates() {
    local host
    plug_in 2 3
    for host in 2 3; do
        on "$host" 'ip route add blackhole 10.0.0.1; ip route add blackhole 10.0.0.4; systemctl start --no-block quorate'
    done
    eventually as_app app 2 get app/1
    rejects_key 2 tls/app
    refuses 'Problem: .*10.0.0.2.*old cluster' cluster status
}

step_old_quorum_stops_serving_when_it_reaches_a_member() {
    local host
    for host in 2 3; do on "$host" ip route delete blackhole 10.0.0.1; done
    for host in 2 3; do eventually on "$host" "journalctl --unit quorate | grep 'has recovered it'"; done
    for host in 2 3; do refuses Error as_app app "$host" put app/lost x --command-timeout 2s; done
    cluster up --yes
    for host in 2 3; do on "$host" '! systemctl is-enabled quorate'; done
    eventually cluster status
    no_write_is_lost
}
