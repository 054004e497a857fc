//! Runs the same etcdctl script against etcd and Quorate: the transcripts must be equal.
//!
//! Each file in `tests/scripts` is one case. If several etcd binaries are configured, the first is the reference and
//! the others are compared with it too, which shows the differences between etcd's own releases.
//!
//! Scripts about users and maintenance also run with mTLS, as do scripts about certificates. Those cases' names begin
//! with `over_tls::`.

use std::path::{Path, PathBuf};

use quorate_tests::{
    Script, Server, Suite, Transport, etcdctl, extended, readable_diff, run_script,
};

/// Scripts that run both with and without TLS, because their results may depend on the caller's identity.
const ALSO_OVER_TLS: &[&str] = &[
    "auth",
    "auth_leases",
    "auth_three",
    "check",
    "elect",
    "endpoints_one",
    "endpoints_three",
    "lock",
    "users",
];

pub fn add(suite: &mut Suite) {
    let references = Server::references();
    let etcdctl = etcdctl();
    let missing = match (references.first(), &etcdctl) {
        (Some(_), Some(_)) => None,
        (None, _) => Some("no real etcd to compare with".to_owned()),
        (_, None) => Some("no etcdctl".to_owned()),
    };
    for case in cases() {
        let skip = missing.clone();
        let reference = references.first().cloned();
        let (tool, ours_case) = (etcdctl.clone().unwrap_or_default(), case.clone());
        suite.on_ours(&case.name, skip.clone(), move |ours| async move {
            let reference = reference.expect("skipped without a reference");
            compare(&reference, &ours, &tool, &ours_case).await;
        });
        for other in references.iter().skip(1) {
            let reference = references[0].clone();
            let (tool, case) = (etcdctl.clone().unwrap_or_default(), case.clone());
            let name = format!("{}::{}", other.label(), case.name);
            let other = other.clone();
            suite.case(name, skip.clone(), move || async move {
                compare(&reference, &other, &tool, &case).await;
            });
        }
    }
    for (name, way) in [
        ("extended_check_perf_passes", Transport::Plain),
        ("over_tls::extended_check_perf_passes", Transport::Tls),
    ] {
        let skip = etcdctl.is_none().then(|| "no etcdctl".to_owned()).or_else(extended);
        let tool = etcdctl.clone().unwrap_or_default();
        suite.on_ours(name, skip, move |ours| async move {
            check_perf(&ours, &tool, way).await;
        });
    }
}

/// `check perf` runs for a minute and prints rates, so only its verdict is checked.
async fn check_perf(server: &Server, etcdctl: &Path, way: Transport) {
    let script = Script::parse("$ etcdctl check perf --load=s").expect("a script");
    let said = run_script(server, etcdctl, &script, way).await;
    assert!(said.trim_end().ends_with("\nPASS"), "{said}");
}

/// A script and its transport.
#[derive(Clone, Debug)]
struct Case {
    /// Derived from the file name.
    name: String,
    path: PathBuf,
    script: Script,
    way: Transport,
}

fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    for path in script_files() {
        let stem = path.file_stem().and_then(|stem| stem.to_str()).expect("a UTF-8 name");
        let text = std::fs::read_to_string(&path).expect("the script is readable");
        let script = Script::parse(&text);
        let script = script.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        if !script.needs_tls {
            let (name, script, path) = (stem.to_owned(), script.clone(), path.clone());
            cases.push(Case { name, path, script, way: Transport::Plain });
        }
        if script.needs_tls || ALSO_OVER_TLS.contains(&stem) {
            let name = format!("over_tls::{stem}");
            cases.push(Case { name, path: path.clone(), script, way: Transport::Tls });
        }
    }
    let twice = cases.iter().filter(|case| case.way == Transport::Tls && !case.script.needs_tls);
    assert_eq!(twice.count(), ALSO_OVER_TLS.len(), "a script of the list is gone");
    cases
}

async fn compare(reference: &Server, subject: &Server, etcdctl: &Path, case: &Case) {
    let expected = run_script(reference, etcdctl, &case.script, case.way).await;
    let actual = run_script(subject, etcdctl, &case.script, case.way).await;
    if let Ok(directory) = std::env::var("QUORATE_TEST_TRANSCRIPTS") {
        let file = case.name.replace("::", "_");
        std::fs::write(Path::new(&directory).join(file), &expected).expect("a writable directory");
    }
    assert!(
        expected == actual,
        "{}: - is {}, + is {}\n{}",
        case.path.display(),
        reference.label(),
        subject.label(),
        readable_diff(&expected, &actual)
    );
}

fn script_files() -> Vec<PathBuf> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts");
    let entries = std::fs::read_dir(&directory).expect("tests/scripts exists");
    let mut files: Vec<PathBuf> = entries
        .map(|entry| entry.expect("a directory entry").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "txt"))
        .collect();
    files.sort();
    assert!(!files.is_empty(), "no scripts in {}", directory.display());
    files
}
