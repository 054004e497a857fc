//! The three kinds of bucket, their credentials and their faults, against [`Mock`].

use std::fs;
use std::time::{Duration, Instant};

use quorate_tests::Server;

use crate::backup::fixture::Fixture;
use crate::backup::mock::{ACCOUNT, CREDENTIAL, Dialect, Mock, POD_TOKEN};

const DIALECTS: [Dialect; 3] = [Dialect::S3, Dialect::Gcs, Dialect::Azure];

/// The last variable holds the credential.
async fn start(server: &Server, dialect: Dialect) -> (Fixture, Mock) {
    let (mut fixture, mock) = (Fixture::start(server).await, Mock::start(dialect));
    let (url, host) = (&*mock.url, mock.url.trim_start_matches("http://"));
    let (scheme, variables) = match dialect {
        Dialect::S3 => (
            "s3",
            vec![
                ("AWS_METADATA_ENDPOINT", url),
                ("AWS_ENDPOINT_URL", url),
                ("AWS_SECRET_ACCESS_KEY", "secret"),
                ("AWS_ACCESS_KEY_ID", CREDENTIAL),
            ],
        ),
        Dialect::Gcs => (
            "gs",
            vec![
                ("GCE_METADATA_HOST", host),
                ("GCE_METADATA_IP", host),
                ("GOOGLE_BASE_URL", url),
                ("GOOGLE_BEARER_TOKEN", CREDENTIAL),
            ],
        ),
        Dialect::Azure => (
            "az",
            vec![
                ("AZURE_MSI_ENDPOINT", url),
                ("AZURE_STORAGE_ENDPOINT", url),
                ("AZURE_STORAGE_ACCOUNT", ACCOUNT),
                ("AZURE_STORAGE_KEY", CREDENTIAL),
            ],
        ),
    };
    fixture.store = format!("{scheme}://bucket/some/prefix");
    fixture.variables =
        variables.into_iter().map(|(name, value)| (name, value.to_owned())).collect();
    (fixture, mock)
}

async fn round_trip(server: Server, dialect: Dialect) {
    let (mut fixture, mock) = start(&server, dialect).await;
    let (name, credential) = fixture.variables.pop().unwrap();
    fixture.refuses("backup list --from STORE", "--instance-credentials");
    assert_eq!(mock.state().requests, 0, "the metadata service is not contacted");
    fixture.variables.push((name, "d3Jvbmc=".to_owned()));
    fixture.refuses("backup list --from STORE", "credentials are not valid");
    fixture.variables.push((name, credential));
    let other = fixture.store.replace("bucket", "other");
    fixture.refuses(&format!("backup list --from {other}"), "does not exist");

    fixture.back_up("full");
    fixture.put_megabytes();
    let full = fixture.json("backup create --to STORE --compression none --keep 1");
    let revision = fixture.put("a 1");
    fixture.run(&format!("compaction {}", revision - 1));
    assert_eq!([full, fixture.back_up("incremental")], *fixture.list());
    assert_eq!(mock.state().objects.len(), 4);
    fixture.assert_restorable().await;
}

pub async fn cloud_s3_with_object_lock(server: Server) {
    round_trip(server, Dialect::S3).await;
}

pub async fn cloud_gcs(server: Server) {
    round_trip(server, Dialect::Gcs).await;
}

pub async fn cloud_azure(server: Server) {
    round_trip(server, Dialect::Azure).await;
}

pub async fn cloud_requests_are_retried_and_downloads_resumed(server: Server) {
    let (fixture, mock) = start(&server, Dialect::S3).await;
    mock.state().overloads = 5;
    fixture.run("backup create --to STORE --compression none");
    mock.state().cut_after = Some(5000);
    // Without retries, only the resumption after progress can complete the download.
    fixture.run("backup verify --from STORE --retry-for 0s");
    mock.state().cut_after = Some(0);
    fixture.refuses("backup verify --from STORE --retry-for 0s", "backup store s3://");
}

pub async fn cloud_write_once_bucket_outlasts_an_outage(server: Server) {
    for dialect in DIALECTS {
        let (fixture, mock) = start(&server, dialect).await;
        mock.state().locked = Some(String::new());
        let runner = fixture.runner(0, "spool", "--retry-for 0s");
        runner.has("stored full", 1).await;
        mock.state().unavailable_suffix = Some(".json");
        let revision = fixture.put("a 1");
        runner.has("spooled incremental", revision).await;
        drop(runner);
        mock.state().unavailable_suffix = None;
        fixture.runner(0, "spool", "").has("from the spool", revision).await;

        fixture.run("backup create --to STORE --keep 1");
        fixture.run("backup verify --from STORE");
        assert_eq!(mock.state().rewrites, 0);
    }
}

pub async fn cloud_locked_backup_keeps_only_its_chain(server: Server) {
    let (fixture, mock) = start(&server, Dialect::S3).await;
    fixture.back_up("full");
    let parent = fixture.json("backup create --to STORE");
    fixture.put("a 1");
    let locked = fixture.back_up("incremental");
    mock.state().locked = locked["id"].as_str().map(str::to_owned);
    let newest = fixture.json("backup create --to STORE --keep 1");
    assert_eq!(fixture.list(), [parent, locked, newest]);
}

pub async fn cloud_lost_response_rewrites_nothing(server: Server) {
    for dialect in DIALECTS {
        let (fixture, mock) = start(&server, dialect).await;
        fixture.put_megabytes();
        mock.state().loses_responses = true;
        fixture.run("backup create --to STORE --compression none");
        fixture.back_up("incremental");
        fixture.run("backup reserve --from STORE --revision 100");
        fixture.run("backup verify --from STORE");
        let state = mock.state();
        assert_eq!((state.objects.len(), state.rewrites), (5, 0));
    }
}

pub async fn cloud_failing_part_is_retried(server: Server) {
    for dialect in DIALECTS {
        let (fixture, mock) = start(&server, dialect).await;
        fixture.put_megabytes();
        mock.state().failing_parts = 4;
        // Every part takes longer than this.
        let runner = fixture.runner(0, "spool", "--compression none --retry-for 1ms");
        runner.wait_for_log(&["stored full"]).await;
        assert!(!runner.log().contains("spooled"), "{}", runner.log());
        assert_eq!(mock.state().uploads, usize::from(dialect != Dialect::Azure));
    }
}

pub async fn cloud_foreign_objects_break_nothing(server: Server) {
    for dialect in DIALECTS {
        let (fixture, mock) = start(&server, dialect).await;
        fixture.back_up("full");
        let own = mock.state().objects.keys().next().unwrap().clone();
        let (timeline, _) = own.rsplit_once('/').unwrap();
        let mut foreign = vec!["some/prefix/".to_owned()];
        for folder in ["some/prefix", "some/prefix/reserved", "some/prefix/2026", timeline] {
            let names = ["/a", "../a", ".DS_Store", "1.json", "1\tb", "a//b", "a\u{1}b/c"];
            foreign.extend(names.map(|name| format!("{folder}/{name}")));
        }
        mock.state().objects.extend(foreign.iter().map(|name| (name.clone(), Vec::new())));

        fixture.put("a 1");
        let newest = fixture.json("backup create --to STORE --keep 1");
        assert_eq!(fixture.list(), [newest]);
        fixture.run("backup verify --from STORE");
        assert_eq!(fixture.run("backup reserve --from STORE --revision 9").trim(), "9");
        fixture.assert_restorable().await;
        assert!(foreign.iter().all(|name| mock.state().objects.contains_key(name)));
    }
}

pub async fn cloud_hang_is_noticed_within_30_s(server: Server) {
    let (fixture, mock) = start(&server, Dialect::S3).await;
    let runner = fixture.runner(0, "spool", "");
    runner.has("stored full", 1).await;
    // Retention follows the full backup. A hang during retention is reported, but leaves nothing to spool.
    runner.has("stored incremental", fixture.put("a 0")).await;
    mock.state().is_hung = true;
    let start = Instant::now();
    runner.wait_for_log(&["backups wait in the spool", "no response"]).await;
    assert!(start.elapsed() < Duration::from_secs(30));
    mock.state().is_hung = false;
    runner.has("stored incremental", fixture.put("a 1")).await;
}

pub async fn cloud_role_and_endpoint_variables_apply(server: Server) {
    let (mut fixture, mock) = start(&server, Dialect::S3).await;
    let full = fixture.back_up("full");
    fs::write(fixture.path("token"), POD_TOKEN).unwrap();
    fixture.variables.truncate(2);
    fixture.variables.extend([
        ("AWS_CONTAINER_CREDENTIALS_FULL_URI", format!("{}/pod-role", mock.url)),
        ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "token".to_owned()),
        // The mock is also the proxy, so that the host name is never resolved.
        ("HTTP_PROXY", mock.url.clone()),
        ("AWS_ENDPOINT_URL_S3", "http://s3.test".to_owned()),
        ("AWS_VIRTUAL_HOSTED_STYLE_REQUEST", "true".to_owned()),
    ]);
    assert_eq!(fixture.list(), [full]);
    mock.state().is_path_style_only = true;
    fixture.refuses("backup list --from STORE", "not the listing of a bucket");
    for mistyped in ["s3:/bucket", "s3:bucket", "s3//bucket", "GS:/bucket", "file:/x"] {
        fixture.refuses(&format!("backup create --to {mistyped}"), "needs ://");
    }
}
