# shellcheck shell=bash
# Three hosts that the newest release has set up, and a workstation directory that is copied, moved and lost.

copy_directory() {
    mkdir "$1"
    cp -a cluster.yaml tls earlier.deb "$1"
}

step_newest_release_sets_up_the_hosts() {
    dpkg-deb --raw-extract "$QUORATE_TEST_PACKAGE" earlier
    cp "$QUORATE_TEST_EARLIER_BINARY"{,ctl} earlier/usr/bin
    earlier/usr/bin/quorate --version | grep -i quorate | grep -oE '\b0\.[0-9]+\.[0-9]+' | sed -n 1p >earlier.version
    sed -i "s/^Version: .*/Version: $(<earlier.version)/" earlier/DEBIAN/control
    dpkg-deb -Znone --build earlier earlier.deb
    earlier/usr/bin/quoratectl cluster up 10.0.0.{1,2,3} --package earlier.deb
    add_application
    copy_directory before-upgrade
}

step_hosts_are_adopted_and_upgraded() {
    local version
    version=$(dpkg-deb --field "$QUORATE_TEST_PACKAGE" Version)
    start_writer
    as_root member list >members
    changes_nothing prints "$(<earlier.version)" cluster status
    set_key package "$QUORATE_TEST_PACKAGE"
    set_key settings '{quota-backend-bytes: 8589934592}'
    changes_nothing prints "$(<earlier.version) -> $version" cluster up --dry-run
    printed 'quota-backend-bytes: unset -> 8589934592'
    cluster up
    no_write_failed
    as_root member list | diff members -
    test "$(cluster status | grep -cE "(leader|follower) +${version%-*}")" = 3
    with_key package earlier.deb changes_nothing refuses "cannot read this member's database" cluster up --yes
    mkdir -p outdated/DEBIAN
    dpkg-deb --field earlier.deb | sed 's/^Version: .*/Version: 0.5.0/' >outdated/DEBIAN/control
    dpkg-deb --build outdated
    with_key package outdated.deb changes_nothing refuses 'it would run Quorate 0.5.0' cluster up --yes
}

step_older_copy_undoes_nothing() {
    local command
    for command in up restart restore rotate-ca destroy; do
        changes_nothing refuses "is older than the hosts' generation" cluster "$command" --dir before-upgrade --yes
    done
    printed quota-backend-bytes
    rm before-upgrade/cluster.yaml
    prints 'Nothing to change' cluster up --dir before-upgrade
    grep 8589934592 before-upgrade/cluster.yaml
}

step_older_copy_does_not_undo_a_rotation() {
    copy_directory before-rotation
    cluster rotate-ca
    hand_over
    changes_nothing refuses 'newest copy of tls' cluster up --dir before-rotation --yes
    as_app app 1 put app/rotating x
    cluster rotate-ca --finish --yes
    changes_nothing refuses 'newest copy of tls' cluster up --dir before-rotation --yes
}

step_newest_tls_does_not_make_an_older_file_current() {
    set_key settings '{quota-backend-bytes: 8589934592, max-txn-ops: 256}'
    cluster up
    rm -r before-rotation/tls
    cp -a tls before-rotation
    changes_nothing refuses 'max-txn-ops: 256 -> unset' cluster up --dir before-rotation --yes
}

step_edit_on_top_of_a_pulled_file_is_no_older_copy() {
    cp cluster.yaml before-rotation
    (cd before-rotation && set_key settings '{quota-backend-bytes: 8589934592, max-txn-ops: 256, log-level: warn}')
    changes_nothing prints 'log-level: unset -> warn' cluster up --dir before-rotation --dry-run
}

step_revocation_covers_the_renewals_of_other_copies() {
    quoratectl tls client leaked
    copy_directory job
    copy_directory late-job
    (cd job && quoratectl tls renew --all && cluster up)
    (cd late-job && quoratectl tls renew --all)
    cp late-job/tls/leaked.* late-job
    quoratectl tls revoke leaked
    cluster up
    rejects_key 1 job/tls/leaked
    cluster up --dir late-job
    rejects_key 1 late-job/leaked
    cluster up
    prints 'Nothing to change' cluster up --dir late-job
}

step_two_workstations_exclude_each_other() {
    local first
    copy_directory colleague
    # The first command has a terminal, and waits there for its answer.
    mkfifo answer
    exec 3<>answer
    script --quiet --flush --return --command 'quoratectl cluster destroy' question <&3 &
    first=$!
    eventually grep 'Type ' question
    changes_nothing refuses 'another quoratectl cluster command' cluster restart --dir colleague --wait 2s
    cluster status --dir colleague
    echo no >&3
    if wait "$first"; then fail "the cluster was destroyed without consent"; fi
    prints 'Nothing to change' cluster up --dir colleague
}

step_moved_directory_connects() {
    quoratectl tls client stolen
    cp tls/stolen.* .
    quoratectl tls revoke stolen
    cluster up
    mkdir 'lost and found'
    mv cluster.yaml tls 'lost and found'
    (cd 'lost and found' && as_root put moved x)
}

step_lost_directory_gets_new_cas() {
    local host
    changes_nothing refuses --lost-keys cluster up 10.0.0.{1,2,3} --yes
    changes_nothing refuses 'confirm with --yes' cluster rotate-ca --lost-keys 10.0.0.1
    unplug 3
    eventually as_app app 1 put app/down x
    cluster rotate-ca --lost-keys 10.0.0.1 --yes
    grep 8589934592 cluster.yaml
    rejects_key 1 stolen
    plug_in 3
    eventually as_app app 3 put app/back x
    start_writer
    cluster up
    quoratectl tls client app
    hand_over
    await_writes
    cluster rotate-ca --finish --yes
    no_write_failed
    no_write_is_lost
    for host in 1 2 3; do
        rejects_key "$host" 'lost and found/tls/root'
    done
    as_root member list | diff members -
    prints 'Nothing to change' cluster up
}

step_dead_host_loses_the_certificates_that_another_copy_has_issued() {
    copy_directory renewing
    on 3 cat /etc/quorate/tls/backup.pem >known.pem
    (cd renewing && quoratectl tls renew --all && cluster up)
    on 3 cat /etc/quorate/tls/backup.pem >dead.pem
    refuses differ cmp known.pem dead.pem
    on 3 cat /etc/quorate/tls/backup.key >dead.key
    unplug 3
    eventually as_app tls 1 put app/dead x
    set_hosts 1 2
    cluster up --yes
    rejects_key 1 dead
}

step_repeated_destroy_backs_up_a_cluster_that_still_serves() {
    sed -i 's/"is_destroying": false/"is_destroying": true/' tls/cluster-state.json
    grep '"is_destroying": true' tls/cluster-state.json
    prints 'Saving a last backup' cluster destroy --yes
}
