//! Compares Quorate's flags with etcd's.

use std::collections::BTreeSet;
use std::process::Command;

use quorate_tests::{Server, Suite};

pub fn add(suite: &mut Suite) {
    let name = "every_flag_in_etcds_help_is_in_ours";
    suite.on_references(name, |_| None, |etcd| async move { every_flag_is_in_ours(&etcd) });
}

/// The flags that the help text of a server names at the beginning of lines.
fn flags_of(server: &Server) -> BTreeSet<String> {
    let output = Command::new(&server.path).arg("--help").output().unwrap();
    // etcd writes its help to standard error.
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8(text).unwrap();
    let flags = text.lines().filter_map(|line| {
        let flag = line.trim_start().strip_prefix("--")?;
        let end = flag.find(|it: char| !it.is_ascii_alphanumeric() && it != '-');
        Some(flag[..end.unwrap_or(flag.len())].to_owned())
    });
    flags.filter(|flag| !flag.is_empty()).collect()
}

fn every_flag_is_in_ours(etcd: &Server) {
    let theirs = flags_of(etcd);
    let ours = flags_of(&Server::ours().unwrap());
    assert!(theirs.len() > 70, "the help of {} was not understood: {theirs:?}", etcd.label());
    let missing: Vec<_> = theirs.difference(&ours).collect();
    assert!(missing.is_empty(), "{missing:?}");
}
