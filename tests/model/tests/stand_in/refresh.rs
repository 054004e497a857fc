//! The changes of a charm for which Juju refuses a refresh.

use std::fs;

use model::Version;

use crate::tiny::{charm, model};

#[test]
fn a_refresh_must_keep_what_the_application_uses() {
    let (model, old) = (model(1, Version::V3_6), charm(&[]));
    model.deploy(old.path(), "tiny", 1, &[("port", "8")], &["data"]).unwrap();
    model.deploy_consumer("app", 1).unwrap();
    model.relate("app:db", "tiny:db").unwrap();
    for (file, from, to, reason) in [
        (
            "metadata.yaml",
            "summary: s",
            "resources: {extra: {filename: a.gz}}",
            "new resource \"extra\" was missing",
        ),
        ("metadata.yaml", "  data:", "  other:", "storage \"data\" removed"),
        ("metadata.yaml", "filesystem", "block", "type changed"),
        ("metadata.yaml", "0-1", "1-1", "range contracted"),
        ("metadata.yaml", "tiny-db", "other", "would break relation \"tiny:db\""),
        (
            "metadata.yaml",
            "tiny-db",
            "{interface: tiny-db, limit: 0}",
            "would break relation \"tiny:db\"",
        ),
        ("metadata.yaml", "cluster:", "peers:", "would break relation \"tiny:cluster\""),
        ("config.yaml", "int", "string", "option \"port\" expected string"),
    ] {
        let new = charm(&[]);
        let file = new.path().join(file);
        fs::write(&file, fs::read_to_string(&file).unwrap().replace(from, to)).unwrap();
        let error = model.refresh("tiny", new.path()).unwrap_err().to_string();
        assert!(error.contains(reason), "{to}: {error}");
    }
    assert_eq!(model.status().apps["tiny"].revision, 0);
}

#[test]
fn a_new_resource_needs_a_file_with_its_extension() {
    let (model, old, new) = (model(1, Version::V3_6), charm(&[]), charm(&[]));
    model.deploy(old.path(), "tiny", 1, &[], &[]).unwrap();
    let file = new.path().join("metadata.yaml");
    fs::write(
        &file,
        fs::read_to_string(&file).unwrap() + "resources: {extra: {filename: a.tar.gz}}",
    )
    .unwrap();
    let refresh = |file: &str| model.refresh_with("tiny", new.path(), &[("extra", file.as_ref())]);
    assert!(refresh("empty").unwrap_err().to_string().contains("incorrect extension"));
    refresh("empty.gz").unwrap();
    model.refresh("tiny", new.path()).unwrap();
}

#[test]
fn only_juju_4_refuses_a_new_endpoint() {
    for (juju, is_refused) in [(Version::V3_6, false), (Version::V4_0, true)] {
        let (model, old, new) = (model(1, juju), charm(&[]), charm(&[]));
        model.deploy(old.path(), "tiny", 1, &[], &[]).unwrap();
        let file = new.path().join("metadata.yaml");
        fs::write(&file, fs::read_to_string(&file).unwrap().replace("db:", "other:")).unwrap();
        let error = model.refresh("tiny", new.path()).err().map(|error| error.to_string());
        assert_eq!(error.is_some_and(|text| text.ends_with("do not exist")), is_refused, "{juju}");
    }
}
