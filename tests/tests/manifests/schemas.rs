//! Strict validation by PyPI's kubernetes-validate, which carries the schemas.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::process::Command;

use quorate_tests::provided;

use crate::rendered::{CLUSTERS, DISCOVERY, Rendered};

const MINORS: RangeInclusive<u32> = 28..=37;

pub fn validator() -> Option<PathBuf> {
    provided("kubernetes-validate")
}

pub fn validate() {
    let rendered = CLUSTERS.into_iter().chain([DISCOVERY]).flat_map(|it| Rendered::new(it).objects);
    let objects = Vec::from_iter(rendered.map(|it| it.to_string()).collect::<BTreeSet<_>>());
    let text = objects.join("\n---\n");
    // The validator only warns about an unknown kind, and falls back to an older schema for an unknown version.
    let said = report(&text, MINORS);
    for minor in MINORS {
        let version = format!("against version 1.{minor}");
        let passed = said.lines().filter(|it| it.starts_with("INFO") && it.ends_with(&version));
        assert_eq!(passed.count(), objects.len(), "{said}");
    }
    let said = report(&text.replace("livenessProbe", "livenesProbe"), 28..=28);
    assert!(said.contains("livenesProbe"), "a typo passes: {said}");
}

fn report(manifests: &str, minors: RangeInclusive<u32>) -> String {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, manifests).expect("it is writable");
    let output = Command::new("python3")
        .env("PYTHONPATH", validator().expect("else it is skipped"))
        .args(["-m", "kubernetes_validate", "--strict"])
        .args(minors.map(|minor| format!("--kubernetes-version=1.{minor}")))
        .arg(file.path())
        .output()
        .expect("Python runs");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}
