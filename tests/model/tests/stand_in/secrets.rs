//! Secret revisions, and which revision each unit reads.

use model::Version;
use serde_json::json;

use crate::tiny::{charm, deployed, model};

#[test]
fn a_secret_reaches_the_consumer_with_its_revisions() {
    let scripts = [
        (
            "leader-elected",
            "printf hush > pw; relation-set --app -r $(relation-ids cluster) id=$(secret-add --label mine password#file=pw)",
        ),
        (
            "start",
            "if [ $(is-leader) = True ]; then secret-info-get --label mine --format=json; fi",
        ),
        ("action:greet", "action-set v=$(secret-get --label mine password)"),
    ];
    let model = deployed(&scripts, 2);
    let leader = model.leader("tiny").unwrap();
    assert!(model.databag("tiny:cluster", "tiny")["id"].starts_with("secret:"));
    for unit in model.units("tiny") {
        assert_eq!(model.run_action(&unit, "greet", &json!({})).unwrap().results["v"], "hush");
    }
    let start = model
        .journal()
        .into_iter()
        .find(|entry| entry.unit == leader && entry.hook == "start")
        .unwrap();
    assert!(start.output.contains("\"revision\":1"), "{}", start.output);
    let heard = model
        .units("tiny")
        .iter()
        .filter(|unit| model.hooks(unit).contains(&"cluster-relation-changed tiny".into()))
        .count();
    assert_eq!(heard, 1, "the writer does not hear of its own application data");
}

/// Since Juju 3.1.7, an owner tracks the revision that it first read, like any consumer.
#[test]
fn an_owner_reads_its_tracked_revision_unless_it_asks_for_the_latest() {
    let scripts = [
        ("install", "secret-add --owner unit --label mine password=one"),
        (
            "config-changed",
            "id=$(secret-ids); secret-get $id password\n\
             if [ \"$(config-get word)\" ]; then secret-set $id password=$(config-get word); fi\n\
             secret-get $id password; secret-get $id --peek password",
        ),
        (
            "action:greet",
            "action-set v=\"$(secret-get --label mine password) \
             $(secret-get --label mine --peek password) \
             $(secret-get --label mine --refresh password) $(secret-get --label mine password)\"",
        ),
    ];
    for juju in [Version::new(3, 1, 6), Version::V3_6, Version::V4_0] {
        let charm = charm(&scripts);
        let model = model(1, juju);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.drain().unwrap();
        model.set_config("tiny", &[("word", "two")]).unwrap();
        model.drain().unwrap();
        let outcome = model.run_action("tiny/0", "greet", &json!({})).unwrap();
        if juju == Version::new(3, 1, 6) {
            assert_eq!(outcome.results["v"], "two two two two", "{outcome:?}");
            continue;
        }
        assert_eq!(outcome.results["v"], "one two two two", "{juju}: {outcome:?}");
        let journal = model.journal();
        let hook = journal.iter().filter(|entry| entry.hook == "config-changed").nth(1).unwrap();
        assert_eq!(hook.output, "one\none\ntwo\n", "{juju}: {hook}");
    }
}

/// The limits and texts of core/secrets/createsecret.go in 3.6.8 and 3.6.9.
#[test]
fn secrets_have_a_small_size_limit_before_juju_3_6_9() {
    let install = "text() { head -c $1 /dev/zero | tr '\\0' a; }\n\
        text 9000 > file; text 800000 > large\n\
        secret-add password=$(text 8192) || echo $?\n\
        secret-add password=$(text 9000) || echo $?\n\
        secret-add password#file=file || echo $?\n\
        secret-add password#file=large || echo $?";
    let added = "secret://00000000-0000-4000-8000-000000000001/cccccccccccccccccccc".len();
    for (juju, count, errors) in [
        (
            Version::new(3, 6, 8),
            1,
            [
                "secret content for key \"password\" too large: 9000 bytes",
                "/file\" too large: 9000 bytes",
            ],
        ),
        (
            Version::V3_6,
            3,
            [
                "base64 encoded secret content for key \"password\" too large: 1066668 bytes",
                "ERROR",
            ],
        ),
    ] {
        let charm = charm(&[("install", install)]);
        let model = model(1, juju);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.drain().unwrap();
        let output = &model.journal()[0].output;
        let secrets =
            output.lines().filter(|line| line.starts_with("secret:") && line.len() == added);
        assert_eq!(secrets.count(), count, "{juju}: {output}");
        assert_eq!(
            output.lines().filter(|line| *line == "2").count(),
            4 - count,
            "{juju}: {output}"
        );
        for error in errors {
            assert!(output.contains(error), "{juju}: no {error} in {output}");
        }
    }
}

#[test]
fn juju_3_creates_no_secret_for_a_dying_unit() {
    for (juju, is_refused) in [(Version::V3_6, true), (Version::V4_0, false)] {
        let charm = charm(&[("stop", "secret-add --owner unit password=one")]);
        let model = model(1, juju);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.drain().unwrap();
        model.remove_unit("tiny/0").unwrap();
        model.drain().unwrap();
        let refused = |entry: &model::Entry| matches!(&entry.end, model::End::Refused(why) if why.contains("not alive"));
        assert_eq!(model.journal().iter().any(refused), is_refused, "{juju}");
    }
}

#[test]
fn juju_4_removes_a_secret_after_the_commit() {
    let scripts = [
        ("install", "secret-add --owner unit --label mine password=one"),
        ("start", "secret-remove $(secret-ids)"),
        ("action:greet", "action-set v=$(secret-get --label mine password || echo gone)"),
    ];
    for (juju, at_first) in [(Version::V3_6, "gone"), (Version::V4_0, "one")] {
        let charm = charm(&scripts);
        let model = model(1, juju);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.drain().unwrap();
        let read = || model.run_action("tiny/0", "greet", &json!({})).unwrap().results["v"].clone();
        assert_eq!(read(), at_first, "{juju}");
        model.update_status();
        assert_eq!(read(), "gone", "{juju}");
    }
}

#[test]
fn a_user_secret_is_readable_once_granted_and_its_update_runs_a_hook() {
    let read = "action-set v=$(secret-get $(config-get word) root --refresh || echo denied)";
    let model = deployed(&[("action:greet", read)], 1);
    let value = || model.run_action("tiny/0", "greet", &json!({})).unwrap().results["v"].clone();
    let uri = model.add_secret(&[("root", "one")]).unwrap();
    model.set_config("tiny", &[("word", &uri)]).unwrap();
    assert_eq!(value(), "denied");
    model.grant_secret(&uri, "tiny").unwrap();
    assert_eq!(value(), "one");
    model.update_secret(&uri, &[("root", "two")]).unwrap();
    model.drain().unwrap();
    assert!(model.hooks("tiny/0").iter().any(|hook| hook.starts_with("secret-changed")));
    assert_eq!(value(), "two");
}
