//! Defaults that depend on another flag, which the definition of a command cannot express.

use std::ffi::OsString;

/// For a `snapshot restore` without `--data-dir`, returns the arguments with etcd's default `<name>.etcd` added.
pub fn completed(words: &[OsString]) -> Option<Vec<OsString>> {
    if words.iter().any(|word| word.to_string_lossy().starts_with("--data-dir")) {
        return None;
    }
    let matches = super::definition().ignore_errors(true).try_get_matches_from(words).ok()?;
    let restore = matches.subcommand_matches("snapshot")?.subcommand_matches("restore")?;
    let name: &String = restore.get_one("name")?;
    Some([words, &[format!("--data-dir={name}.etcd").into()]].concat())
}
