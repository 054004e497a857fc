//! Checks that each module of a layered crate imports only from lower layers.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use crate::step::root;

/// The crates to check.
const CRATES: &[LayeredCrate] = &[
    LayeredCrate { nested: &[("member", AGENT_MEMBER)], ..LayeredCrate::new("agent/src", AGENT) },
    LayeredCrate {
        nested: &[("stores", BACKUP_STORES)],
        ..LayeredCrate::new("crates/backup/src", BACKUP)
    },
    LayeredCrate {
        nested: &[("bootstrap", RAFT_BOOTSTRAP)],
        ..LayeredCrate::new("crates/raft/src", RAFT)
    },
    LayeredCrate {
        skipped: &["bit_flips", "faulty_files", "kill", "sample"],
        nested: &[
            ("history", STORAGE_HISTORY),
            ("backend", STORAGE_BACKEND),
            ("backend::sqlite", STORAGE_SQLITE),
            ("backend::schema", STORAGE_SCHEMA),
            ("backend::read", STORAGE_READ),
            ("backend::state", STORAGE_STATE),
            ("data_dir", STORAGE_DATA_DIR),
        ],
        ..LayeredCrate::new("crates/storage/src", STORAGE)
    },
    LayeredCrate::new("crates/store/src", STORE),
    LayeredCrate::new("ctl/src", CTL),
    LayeredCrate {
        skipped: &["bin", "launcher"],
        isolated: &["features"],
        ..LayeredCrate::new("hooks/src", HOOKS)
    },
];

/// Top-level modules that belong to no layer in any crate.
const ALWAYS_SKIPPED: &[&str] = &["lib", "main", "tests"];

/// The top-level modules of a crate from the lowest layer to the highest, as its lib.rs describes them. Each entry is
/// one layer, whose modules may import each other only if it is marked `Allowed`.
type Layers = [(&'static [&'static str], PeerImports)];

const RAFT: &Layers = &[
    (&["model"], PeerImports::Forbidden),
    (&["log"], PeerImports::Forbidden),
    (&["state_machine"], PeerImports::Forbidden),
    (&["peer"], PeerImports::Forbidden),
    (&["consensus"], PeerImports::Forbidden),
    (&["membership"], PeerImports::Forbidden),
    (&["bootstrap"], PeerImports::Forbidden),
    (&["node", "fuzzing"], PeerImports::Forbidden),
];

const RAFT_BOOTSTRAP: &Layers = &[
    (&["error", "config"], PeerImports::Forbidden),
    (&["initial"], PeerImports::Forbidden),
    (&["new_cluster", "recovery"], PeerImports::Forbidden),
    (&["check", "join", "start"], PeerImports::Forbidden),
];

const AGENT: &Layers = &[
    (&["config", "logging"], PeerImports::Allowed),
    (&["metrics"], PeerImports::Forbidden),
    (&["member"], PeerImports::Forbidden),
    (&["services", "background"], PeerImports::Forbidden),
    (&["routes"], PeerImports::Forbidden),
    (&["process", "admin"], PeerImports::Allowed),
    (&["roles"], PeerImports::Forbidden),
    (&["cli"], PeerImports::Forbidden),
];

const AGENT_MEMBER: &Layers = &[
    (&["model"], PeerImports::Forbidden),
    (&["identify"], PeerImports::Forbidden),
    (&["admit"], PeerImports::Forbidden),
    (&["execute"], PeerImports::Forbidden),
    (&["record"], PeerImports::Forbidden),
    (&["handle"], PeerImports::Forbidden),
    (&["status"], PeerImports::Forbidden),
    (&["lifecycle"], PeerImports::Forbidden),
];

const STORE: &Layers = &[
    (&["model"], PeerImports::Forbidden),
    (&["index"], PeerImports::Forbidden),
    (&["state"], PeerImports::Forbidden),
    (&["read"], PeerImports::Forbidden),
    (&["write"], PeerImports::Forbidden),
    (&["watch", "v2"], PeerImports::Forbidden),
];

const STORAGE: &Layers = &[
    (&["checksum", "compression", "position", "REPLACE_IF_QUORUM"], PeerImports::Forbidden),
    (&["log", "history"], PeerImports::Forbidden),
    (&["backend"], PeerImports::Forbidden),
    (&["snapshot", "export", "data_dir"], PeerImports::Forbidden),
];

const STORAGE_HISTORY: &Layers = &[
    (&["error", "options", "catalogue", "block", "rows", "selection"], PeerImports::Forbidden),
    (&["footer", "index", "read_ahead"], PeerImports::Forbidden),
    (&["encoded", "file"], PeerImports::Forbidden),
    (&["listed", "file_writer", "directory"], PeerImports::Forbidden),
    (&["reader", "rewrite"], PeerImports::Forbidden),
    (&["writer"], PeerImports::Forbidden),
];

const STORAGE_BACKEND: &Layers = &[
    (&["error", "sqlite"], PeerImports::Forbidden),
    (&["schema"], PeerImports::Forbidden),
    (&["files", "encoder"], PeerImports::Forbidden),
    (&["incoming"], PeerImports::Forbidden),
    (&["read", "conversion"], PeerImports::Forbidden),
    (&["state"], PeerImports::Forbidden),
    (&["transaction"], PeerImports::Forbidden),
    (&["writer", "builder"], PeerImports::Forbidden),
    (&["handle"], PeerImports::Forbidden),
];

const STORAGE_SQLITE: &Layers =
    &[(&["system_calls"], PeerImports::Forbidden), (&["pread"], PeerImports::Forbidden)];

const STORAGE_SCHEMA: &Layers = &[
    (&["names", "table"], PeerImports::Forbidden),
    (&["checksum"], PeerImports::Forbidden),
    (&["digest"], PeerImports::Forbidden),
    (&["tables"], PeerImports::Forbidden),
    (&["meta"], PeerImports::Forbidden),
    (&["auth", "v2", "lease_checkpoints", "limits", "catalogue"], PeerImports::Forbidden),
    (&["connection"], PeerImports::Forbidden),
];

const STORAGE_READ: &Layers =
    &[(&["generation"], PeerImports::Forbidden), (&["load"], PeerImports::Forbidden)];

const STORAGE_STATE: &Layers = &[
    (&["pending", "progress"], PeerImports::Forbidden),
    (&["options"], PeerImports::Forbidden),
    (&["shared"], PeerImports::Forbidden),
];

const STORAGE_DATA_DIR: &Layers = &[
    (&["names", "incarnation"], PeerImports::Forbidden),
    (&["error"], PeerImports::Forbidden),
    (&["disk", "sealed"], PeerImports::Forbidden),
    (&["identity", "pins", "marker"], PeerImports::Forbidden),
    (&["state"], PeerImports::Forbidden),
    (&["log_location"], PeerImports::Forbidden),
    (&["mounts"], PeerImports::Forbidden),
    (&["layout"], PeerImports::Forbidden),
    (&["foreign", "switch"], PeerImports::Forbidden),
    (&["handle"], PeerImports::Forbidden),
    (&["staged"], PeerImports::Forbidden),
];

const BACKUP: &Layers = &[
    (&["support"], PeerImports::Forbidden),
    (&["format"], PeerImports::Forbidden),
    (&["etcd_dir"], PeerImports::Forbidden),
    (&["restore"], PeerImports::Forbidden),
    (&["stores"], PeerImports::Forbidden),
    (&["command"], PeerImports::Forbidden),
];

const BACKUP_STORES: &Layers = &[
    (&["error"], PeerImports::Forbidden),
    (&["location", "catalog"], PeerImports::Forbidden),
    (&["repository"], PeerImports::Forbidden),
    (&["jobs"], PeerImports::Forbidden),
];

const CTL: &Layers = &[
    (&["model"], PeerImports::Forbidden),
    (&["output", "process"], PeerImports::Forbidden),
    (&["flags"], PeerImports::Forbidden),
    (&["session"], PeerImports::Forbidden),
    (&["etcdctl"], PeerImports::Forbidden),
    (&["inspect", "data"], PeerImports::Forbidden),
    (&["deploy"], PeerImports::Forbidden),
    (&["cli"], PeerImports::Forbidden),
];

const HOOKS: &Layers = &[
    (&["model"], PeerImports::Forbidden),
    (&["machine"], PeerImports::Forbidden),
    (&["features"], PeerImports::Forbidden),
    (&["reconcile"], PeerImports::Forbidden),
];

/// The import rules of one crate.
struct LayeredCrate {
    /// The directory of lib.rs, relative to the workspace.
    source: &'static str,
    layers: &'static Layers,
    /// Top-level modules whose imports are not checked, in addition to [`ALWAYS_SKIPPED`].
    skipped: &'static [&'static str],
    /// Top-level modules whose children may import neither each other nor their parent, which could re-export them.
    isolated: &'static [&'static str],
    /// Modules, by their path from the crate root, whose children form layers of their own.
    nested: &'static [(&'static str, &'static Layers)],
}

/// Whether the directories of one layer may import each other.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PeerImports {
    Allowed,
    Forbidden,
}

/// Checks every source file except tests.
///
/// # Errors
/// Lists each forbidden import with its file and line.
pub(crate) fn check() -> Result<()> {
    CRATES.iter().try_for_each(LayeredCrate::check)
}

impl LayeredCrate {
    const fn new(source: &'static str, layers: &'static Layers) -> Self {
        Self { source, layers, skipped: &[], isolated: &[], nested: &[] }
    }

    fn check(&self) -> Result<()> {
        let source = self.source;
        let mut wrong = Vec::new();
        self.check_directory(Path::new(""), &mut wrong)
            .with_context(|| format!("cannot read {source}"))?;
        wrong.sort();
        ensure!(
            wrong.is_empty(),
            "these imports break the layering rules (see {source}/lib.rs):\n{}",
            wrong.join("\n")
        );
        Ok(())
    }

    /// Checks the files below `directory`, which is relative to `source`.
    fn check_directory(&self, directory: &Path, wrong: &mut Vec<String>) -> Result<()> {
        for entry in fs::read_dir(root().join(self.source).join(directory))? {
            let entry = entry?;
            let path = directory.join(entry.file_name());
            if entry.path().is_dir() {
                self.check_directory(&path, wrong)?;
            } else if path.extension().is_some_and(|ending| ending == "rs") {
                let text = fs::read_to_string(entry.path())?;
                wrong.extend(self.violations(&path.to_string_lossy(), &text));
            }
        }
        Ok(())
    }

    /// One message for each forbidden import in `file`, which is relative to `source`.
    fn violations(&self, file: &str, text: &str) -> Vec<String> {
        let module: Vec<_> =
            file.trim_end_matches(".rs").trim_end_matches("/mod").split('/').collect();
        let is_test = module.contains(&"tests") || file.ends_with("tests.rs");
        if is_test || ALWAYS_SKIPPED.contains(&module[0]) || self.skipped.contains(&module[0]) {
            return Vec::new();
        }
        let message = |(line, used): (usize, Vec<&str>)| {
            Some(format!("{}/{file}:{line}: {}", self.source, self.violation(&module, &used)?))
        };
        uses(&module, text).into_iter().filter_map(message).collect()
    }

    /// Describes the import of `used` by `module` if it is forbidden. Both paths start at the crate root.
    fn violation(&self, module: &[&str], used: &[&str]) -> Option<String> {
        let (layer, used_layer) = (module[0], used.first().copied().unwrap_or("crate"));
        if !may_use(self.layers, layer, used_layer) {
            return Some(format!("{layer} uses {used_layer}"));
        }
        (1..module.len()).find_map(|depth| self.violation_at(depth, module, used))
    }

    /// Applies the rules for the children of `module[..depth]`, if `used` is in that module too.
    fn violation_at(&self, depth: usize, module: &[&str], used: &[&str]) -> Option<String> {
        if !used.starts_with(&module[..depth]) {
            return None;
        }
        let parent = module[..depth].join("::");
        let (child, other) = (module[depth], used.get(depth).copied());
        let is_allowed = match self.nested.iter().find(|(name, _)| *name == parent) {
            Some((_, layers)) => other.is_some_and(|other| may_use(layers, child, other)),
            None => !self.isolated.contains(&parent.as_str()) || other == Some(child),
        };
        if is_allowed {
            return None;
        }
        match other {
            Some(other) => Some(format!("{parent}::{child} uses {parent}::{other}")),
            None => Some(format!("{parent}::{child} uses {parent}")),
        }
    }
}

/// The `crate::` and `super::` paths in the non-test code of `module`, resolved from the crate root, with line numbers.
/// Relies on rustfmt's layout to find inline modules.
fn uses<'a>(module: &[&'a str], text: &'a str) -> Vec<(usize, Vec<&'a str>)> {
    let mut found = Vec::new();
    let mut scope = module.to_vec();
    // The indentation of each open inline module.
    let mut indents = Vec::new();
    let (mut offset, mut previous) = (0, "");
    for (index, line) in text.split_inclusive('\n').enumerate() {
        let code = line.trim();
        let indent = line.len() - line.trim_start().len();
        if let Some(name) = inline_module(code) {
            if name == "tests" && indent == 0 && previous == "#[cfg(test)]" {
                break;
            }
            scope.push(name);
            indents.push(indent);
        } else if code == "}" && indents.last() == Some(&indent) {
            scope.pop();
            indents.pop();
        } else if !code.starts_with("//") {
            for at in path_starts(line) {
                let mut paths = Vec::new();
                resolve(&text[offset + at..], scope.clone(), &mut paths);
                found.extend(paths.into_iter().map(|path| (index + 1, path)));
            }
        }
        (offset, previous) = (offset + line.len(), code);
    }
    found
}

/// The name of the module that a line such as `pub mod name {` opens.
fn inline_module(code: &str) -> Option<&str> {
    let (visibility, name) = code.strip_suffix(" {")?.split_once("mod ")?;
    (visibility.is_empty() || visibility.starts_with("pub")).then_some(name)
}

/// The offsets in `line` at which a `crate::` or `super::` path starts. A visibility is not an import.
fn path_starts(line: &str) -> impl Iterator<Item = usize> {
    let keywords = ["crate::", "super::", "self::super::"].into_iter();
    keywords.flat_map(|keyword| line.match_indices(keyword)).map(|(at, _)| at).filter(|at| {
        let before = &line[..*at];
        !before.ends_with(is_in_word) && !before.ends_with("::") && !before.ends_with("pub(in ")
    })
}

/// Resolves the path at the start of `text` against `path`, and appends the result to `paths`: one result for each
/// member of a `{...}` group. Returns the text after the path.
fn resolve<'a>(text: &'a str, mut path: Vec<&'a str>, paths: &mut Vec<Vec<&'a str>>) -> &'a str {
    if let Some(mut rest) = text.strip_prefix('{') {
        loop {
            rest = rest.trim_start();
            if rest.is_empty() || rest.starts_with('}') {
                return rest.strip_prefix('}').unwrap_or(rest);
            }
            rest = resolve(rest, path.clone(), paths);
            // Skips `*` or `as name`, and the comma.
            rest =
                rest.trim_start_matches(|next| next != ',' && next != '}').trim_start_matches(',');
        }
    }
    let rest = text.trim_start_matches(is_in_word);
    match &text[..text.len() - rest.len()] {
        "crate" => path.clear(),
        "super" => path.truncate(path.len().saturating_sub(1)),
        "self" | "" => {}
        name => path.push(name),
    }
    if let Some(rest) = rest.strip_prefix("::") {
        return resolve(rest, path, paths);
    }
    paths.push(path);
    rest
}

fn is_in_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// Whether `layer` may import `used`. A name missing from `layers` is a violation, so the table must list every
/// directory.
fn may_use(layers: &Layers, layer: &str, used: &str) -> bool {
    let place = |name: &str| layers.iter().position(|(names, _)| names.contains(&name));
    match (place(layer), place(used)) {
        (Some(own), Some(other)) if own == other => {
            layer == used || layers[own].1 == PeerImports::Allowed
        }
        (Some(own), Some(other)) => other < own,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The violations in a file of `hooks`, without the file's name.
    fn in_hooks(file: &str, text: &str) -> Vec<String> {
        let hooks = CRATES.iter().find(|rules| rules.source == "hooks/src").unwrap();
        let place = format!("hooks/src/{file}:");
        let violations = hooks.violations(file, text);
        violations.iter().map(|message| message.strip_prefix(&place).unwrap().to_owned()).collect()
    }

    #[test]
    fn the_crates_follow_the_layering_rules() {
        check().unwrap();
    }

    #[test]
    fn a_layer_may_import_only_from_lower_layers() {
        let may_use = |layer, used| may_use(AGENT, layer, used);
        assert!(may_use("services", "member") && may_use("roles", "config"));
        assert!(may_use("logging", "config") && may_use("admin", "process"));
        assert!(!may_use("member", "services") && !may_use("metrics", "member"));
        assert!(!may_use("services", "background"), "they are in the same layer");
        assert!(!may_use("member", "utils") && !may_use("utils", "member"));
    }

    #[test]
    fn every_import_syntax_is_detected() {
        let text = "use crate::member::Member;\n\
                    use crate::{http, rpc::{frame, status}, watch};\n\
                    // crate::nothing\n\
                    fn a() { crate::routes::b() }\n\
                    #[cfg(test)]\nmod tests {\n    use crate::tests::client;\n}\n";
        let found = uses(&["cli"], text)
            .into_iter()
            .map(|(line, path)| format!("{line} {}", path.join("::")));
        let expected = [
            "1 member::Member",
            "2 http",
            "2 rpc::frame",
            "2 rpc::status",
            "2 watch",
            "4 routes::b",
        ];
        assert_eq!(found.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_feature_may_not_import_another_feature() {
        let text = "use crate::features::tls::Issuer;\n\
                    use crate::features::backup::Plan;\n\
                    use crate::features::{\n    tls::{self, *},\n    data as disk,\n    member,\n};\n\
                    use crate::{features::{access::User, tls}, machine::files, model};\n\
                    use crate::features::*;\n\
                    pub(in crate::features) fn a() {}\n";
        let expected = [
            "2: features::tls uses features::backup",
            "3: features::tls uses features::data",
            "3: features::tls uses features::member",
            "8: features::tls uses features::access",
            "9: features::tls uses features",
        ];
        for file in ["features/tls.rs", "features/tls/mod.rs", "features/tls/unit/key.rs"] {
            assert_eq!(in_hooks(file, text), expected, "{file}");
        }
        for file in ["features/mod.rs", "reconcile/run.rs"] {
            assert!(in_hooks(file, text).is_empty(), "{file}");
        }
    }

    #[test]
    fn a_super_path_that_leaves_its_layer_is_an_import() {
        let text = "use super::super::{machine::files, model};\n";
        assert_eq!(in_hooks("model/status.rs", text), ["1: model uses machine"]);
        assert!(in_hooks("model/status/text.rs", text).is_empty(), "stays inside model");
        assert!(in_hooks("reconcile/run.rs", text).is_empty(), "lower layers");
        let call = "fn a() { self::super::machine::b() }\n";
        assert_eq!(in_hooks("model/mod.rs", call), ["1: model uses machine"]);
        assert_eq!(in_hooks("model/mod.rs", "use super::*;\n"), ["1: model uses crate"]);
    }

    #[test]
    fn a_super_path_that_leaves_its_feature_is_an_import() {
        let text = "use super::backup;\nuse super::super::data::Disk;\n";
        let expected = ["2: features::tls uses features::data"];
        assert_eq!(in_hooks("features/tls/unit.rs", text), expected);
        let expected = ["1: features::tls uses features::backup", "2: features uses data"];
        assert_eq!(in_hooks("features/tls/mod.rs", text), expected);
    }

    #[test]
    fn super_in_an_inline_module_starts_from_that_module() {
        let text =
            "pub mod a {\n    fn b() {\n    }\n    use super::machine;\n}\nuse super::machine;\n";
        assert_eq!(in_hooks("model/mod.rs", text), ["6: model uses machine"]);
    }

    #[test]
    fn tests_and_skipped_modules_are_not_checked() {
        let text = "use crate::reconcile;\n";
        for file in ["lib.rs", "launcher.rs", "bin/hook.rs", "tests/a.rs", "model/tests.rs"] {
            assert!(in_hooks(file, text).is_empty(), "{file}");
        }
        let inline = format!("{text}#[cfg(test)]\npub(crate) mod tests {{\n    {text}}}\n");
        assert_eq!(in_hooks("model/mod.rs", &inline), ["1: model uses reconcile"]);
    }

    #[test]
    fn layers_are_checked_at_every_depth() {
        let storage = CRATES.iter().find(|rules| rules.source == "crates/storage/src").unwrap();
        let count =
            |path| storage.violations("backend/schema/digest.rs", &format!("use {path};\n")).len();
        assert_eq!(["crate::log", "crate::backend::error", "super::table"].map(count), [0; 3]);
        assert_eq!(["crate::export", "crate::backend::writer", "super::rows"].map(count), [1; 3]);
    }

    #[test]
    fn nested_layers_import_only_downwards_and_not_through_their_parent() {
        let backup = CRATES.iter().find(|rules| rules.source == "crates/backup/src").unwrap();
        let count =
            |path| backup.violations("stores/catalog/entry.rs", &format!("use {path};\n")).len();
        assert_eq!(
            ["crate::stores::error::Error", "super::head", "crate::format::v2"].map(count),
            [0; 3]
        );
        assert_eq!(
            ["crate::stores::jobs", "super::super::location", "crate::stores::Store"].map(count),
            [1; 3]
        );
    }
}
