# shellcheck shell=bash
# Every command with one host down, one disk full, and apt refusing: it does its job, or changes nothing and names the cause.
# Hosts 1 to 3 are the cluster, and host 4 is a spare. The obstacle is on host 3, which a command would change last.

readonly DOWN='10.0.0.3.*remove it from the list of hosts' FULL='10.0.0.3.*disk (is full|space)' APT='10.0.0.3.*apt refuses'

declines() { changes_nothing refuses "$1" cluster "${@:2}" --yes; }

# An unrelated package with an unmet dependency keeps apt from installing anything.
break_apt() { on 3 '! dpkg --install /broken.deb'; }

repair_apt() { on 3 dpkg --purge broken; }

# empty_package NAME DEPENDENCY: puts /NAME.deb on host 3.
empty_package() {
    mkdir -p "$1/DEBIAN"
    printf '%s\n' "Package: $1" "Depends: $2" 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: none' >"$1/DEBIAN/control"
    dpkg-deb --build "$1"
    scp "$1.deb" root@10.0.0.3:/
}

# The changes that need every host.
declines_changes() {
    with_key settings '{log-level: warn}' declines "$1" up
    with_key package newer.deb declines "$1" up
    with_key hosts '[10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.0.4]' declines "$1" up
    declines "$1" restart
    declines "$1" restore
    declines "$1" rotate-ca
    changes_nothing prints 'nothing to recover' cluster recover --yes
}

# revokes_and_renews DAYS COMMAND...: after the command, hosts 1 and 2 refuse a leaked key and have new certificates.
revokes_and_renews() {
    local host
    mkdir -p leaked
    cp app/* leaked
    as_app leaked 1 get app/1
    quoratectl tls revoke app
    quoratectl tls client app
    hand_over
    # Another validity makes every certificate due.
    set_key certificate-days "$1"
    "${@:2}"
    for host in 1 2; do
        as_app app "$host" put app/revoked x
        rejects_key "$host" leaked/app
        on "$host" cat /etc/quorate/tls/server.pem | openssl x509 -noout -checkend $((($1 - 1) * 86400))
    done
}

step_make_packages() {
    empty_package broken absent
    empty_package harmless passwd
    dpkg-deb --control "$QUORATE_TEST_PACKAGE" control
    sed -i 's/^Version: .*/&+1/' control/control
    tar -C control -czf control.tar.gz .
    cp "$QUORATE_TEST_PACKAGE" newer.deb
    ar rS newer.deb control.tar.gz
}

step_set_up_is_declined() {
    unplug 3
    declines "$DOWN" up 10.0.0.{1,2,3}
    plug_in 3
    fill_disk 3
    declines "$FULL" up 10.0.0.{1,2,3}
    free_disk 3
    break_apt
    declines "$APT" up 10.0.0.{1,2,3}
    repair_apt
}

step_set_up_logs_in_once() {
    printf '%s\n' 'hosts: [10.0.0.1, 10.0.0.2, 10.0.0.3]' "package: $QUORATE_TEST_PACKAGE" 'certificate-days: 90' >cluster.yaml
    printf '%s\n' 'PermitLocalCommand yes' "LocalCommand echo %h >>$HOME/logins" >>.ssh/config
    cluster up
    sort logins | diff - <(printf '%s\n' 10.0.0.{1,2,3})
    add_application
    # Records the application's certificate on the hosts, which a declined run would do otherwise.
    cluster up
    start_writer
    no_write_failed
}

step_host_is_down() {
    unplug 3
    eventually as_app app 1 put app/down x
    changes_nothing refuses 'Problem: .*10.0.0.3' cluster status
    declines_changes "$DOWN"
    declines 10.0.0.3 destroy
    revokes_and_renews 200 refuses "$DOWN" cluster up
    plug_in 3
    eventually as_app app 3 put app/back x
    refuses 'Problem: .*10.0.0.3' cluster status
    cluster up
    rejects_key 3 leaked/app
}

step_disk_is_full() {
    fill_disk 3
    changes_nothing refuses "Problem: .*$FULL" cluster status
    declines_changes "$FULL"
    mkdir empty
    declines "$FULL" rotate-ca --lost-keys 10.0.0.1 --dir empty
    revokes_and_renews 800 refuses "$FULL" cluster up
    free_disk 3
    eventually as_app app 3 put app/back x
    rejects_key 3 leaked/app
    cluster up
}

step_apt_is_locked() {
    on 3 "systemd-run --unit=other apt-get install --yes -o 'DPkg::Pre-Invoke::=touch /locked; sleep infinity' /harmless.deb"
    eventually on 3 test -e /locked
    with_key package newer.deb declines "$APT" up --wait 3s
    printed lock
    on 3 systemctl stop other
}

# No simulation foresees a failing hook.
step_apt_fails_during_the_installation() {
    local host services='systemctl show -p MainPID,UnitFileState quorate quorate-backup'
    for host in 1 2 3; do on "$host" "echo 'DPkg::Pre-Invoke { false; };' >/etc/apt/apt.conf.d/hook; $services"; done >before
    with_key package newer.deb refuses Pre-Invoke cluster up
    for host in 1 2 3; do on "$host" "rm /etc/apt/apt.conf.d/hook; $services"; done | diff before -
    cluster up
}

step_apt_refuses() {
    break_apt
    with_key package newer.deb declines "$APT" up
    printed absent
    with_key package newer.deb declines "$APT" restore
    changes_nothing prints 'nothing to recover' cluster recover --yes
    set_key settings '{quota-backend-bytes: 4294967296}'
    revokes_and_renews 3000 cluster restart
    on 3 grep 4294967296 /etc/quorate/quorate.yaml
    back_up 3
    cluster restore --yes
    no_write_is_lost
    eventually cluster status
    cluster rotate-ca
    hand_over
}

step_rotation_finishes_only_on_all_hosts() {
    fill_disk 3
    declines "$FULL" rotate-ca --finish
    free_disk 3
    unplug 3
    declines "$DOWN" rotate-ca --finish
    plug_in 3
    eventually as_app app 3 put app/back x
    cluster rotate-ca --finish --yes
    as_app app 3 put app/rotated x
}

step_lost_keys_are_replaced_without_apt() {
    rm -r tls
    cluster rotate-ca --lost-keys --yes
    as_root put app/new-keys x --endpoints 10.0.0.3:2379
}

step_destroy_needs_neither_disk_space_nor_apt() {
    local host
    fill_disk 3
    changes_nothing refuses 'confirm with --yes' cluster destroy
    cluster destroy --yes
    if grep -rl 'PRIVATE KEY' tls; then fail "keys are left on the workstation"; fi
    for host in 1 2 3; do
        on "$host" '! systemctl is-active quorate quorate-backup && ! systemctl is-enabled quorate quorate-backup'
        on "$host" 'grep -rlsE "PRIVATE KEY|app/rotated" /etc/quorate /var/lib /var/backups /tmp; true' | diff /dev/null -
    done
    set_hosts 1
    cluster restore --snapshot last-backup-*.db --yes
    no_write_is_lost
    prints app/rotated as_root get app/rotated
}
