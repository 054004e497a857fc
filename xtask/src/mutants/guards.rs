//! The rejecting branches of raft, the store and the services, and the code that records when a run takes one.

use std::ops::Range;

/// The environment variable that names the file to which a run adds each guard that it reaches.
pub(super) const VARIABLE: &str = "XTASK_GUARDS";

const DIRECTORIES: [&str; 3] = ["crates/raft/src/", "crates/store/src/", "agent/src/services/"];

/// The endings of the files that hold only test code.
const TEST_FILES: [&str; 3] = ["tests.rs", "suite.rs", "fuzzing.rs"];

/// Begins the tests at the end of a file.
const TEST_MODULE: &str = "mod tests {";

/// A place that creates an error.
pub(super) struct Guard {
    /// The file and line.
    pub(super) place: String,
    pub(super) line: String,
    /// The bytes of the file that `recording` replaces.
    pub(super) span: Range<usize>,
    pub(super) recording: String,
}

pub(super) fn has_guards(file: &str) -> bool {
    let is_test =
        file.contains("/tests/") || TEST_FILES.iter().any(|ending| file.ends_with(ending));
    file.ends_with(".rs")
        && !is_test
        && DIRECTORIES.iter().any(|directory| file.starts_with(directory))
}

/// The guards in the text of `file`, in order: `return Err(`, a match arm that gives `Err(`, and `ok_or`. An arm that
/// matches an error only passes it on.
pub(super) fn find(file: &str, text: &str) -> Vec<Guard> {
    let (mut guards, mut offset) = (Vec::new(), 0);
    let code =
        text.split_inclusive('\n').take_while(|line| !line.trim_end().ends_with(TEST_MODULE));
    for (number, line) in (1..).zip(code) {
        let place = format!("{file}:{number}");
        if let Some((span, recording)) = recording(&place, line) {
            let span = offset + span.start..offset + span.end;
            guards.push(Guard { place, line: line.trim().to_owned(), span, recording });
        }
        offset += line.len();
    }
    guards
}

fn recording(place: &str, line: &str) -> Option<(Range<usize>, String)> {
    if line.trim_start().starts_with("//") {
        return None;
    }
    if let Some(at) = line.find(".ok_or(").or_else(|| line.find(".ok_or_else(")) {
        return Some((at..at + 1, format!(".or_else(|| crate::reach_guard({place:?}, None)).")));
    }
    let at = line.find("Err(")?;
    let creates_error = line[..at].ends_with("return ") || line[..at].ends_with("=> ");
    creates_error.then(|| (at..at + "Err".len(), format!("crate::reach_guard({place:?}, Err)")))
}

/// The function that a recording calls, for the root of its crate.
pub(super) fn recording_function() -> String {
    format!(
        "
#[allow(dead_code)]
pub(crate) fn reach_guard<T>(place: &'static str, value: T) -> T {{
    use std::io::Write;
    static REACHED: std::sync::Mutex<std::collections::BTreeSet<&str>> =
        std::sync::Mutex::new(std::collections::BTreeSet::new());
    if REACHED.lock().is_ok_and(|mut reached| reached.insert(place))
        && let Some(path) = std::env::var_os({VARIABLE:?})
        && let Ok(mut file) = std::fs::File::options().append(true).open(path)
    {{
        let _ = file.write_all(format!(\"{{place}}\\n\").as_bytes());
    }}
    value
}}
"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_branches_of_the_product_that_create_an_error_are_guards() {
        let text = "return Err(a);\nErr(a) => Err(a),\n// return Err(b)\nNone => Err(c),\n\
            d.ok_or(e)?;\nmod tests {\nreturn Err(f);\n";
        let found: Vec<_> =
            find("x.rs", text).into_iter().map(|guard| (guard.place, &text[guard.span])).collect();
        let expected = [("x.rs:1", "Err"), ("x.rs:4", "Err"), ("x.rs:5", ".")];
        assert_eq!(found, expected.map(|(place, span)| (place.to_owned(), span)));
    }
}
