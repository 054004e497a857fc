//! Strict validation by PyPI's kubernetes-validate, which carries the schemas.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::process::Command;

use quorate_tests::provided;
use serde_json::Value;

pub const MINORS: RangeInclusive<u32> = 28..=37;

pub fn validator() -> Option<PathBuf> {
    provided("kubernetes-validate")
}

pub fn validate(objects: impl Iterator<Item = Value>, minors: &[u32]) {
    let objects = Vec::from_iter(objects.map(|it| it.to_string()).collect::<BTreeSet<_>>());
    let text = objects.join("\n---\n");
    // The validator only warns about an unknown kind, and falls back to an older schema for an unknown version.
    let said = report(&text, minors);
    for minor in minors {
        let version = format!("against version 1.{minor}");
        let passed = said.lines().filter(|it| it.starts_with("INFO") && it.ends_with(&version));
        assert_eq!(passed.count(), objects.len(), "{said}");
    }
    let probed = objects.iter().find(|it| it.contains("livenessProbe")).expect("a workload");
    let said = report(&probed.replace("livenessProbe", "livenesProbe"), &minors[..1]);
    assert!(said.contains("livenesProbe"), "a typo passes: {said}");
}

fn report(manifests: &str, minors: &[u32]) -> String {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, manifests).expect("it is writable");
    let output = Command::new("python3")
        .env("PYTHONPATH", validator().expect("else it is skipped"))
        .args(["-m", "kubernetes_validate", "--strict"])
        .args(minors.iter().map(|minor| format!("--kubernetes-version=1.{minor}")))
        .arg(file.path())
        .output()
        .expect("Python runs");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}
