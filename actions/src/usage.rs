//! `usage`: which prefixes and keys take the most space.

use hooks::Unit;
use juju::Parameters;
use serde_json::Value;

use crate::outcome::{Failure, Outcome, refused, results};

/// Rows of each list, and characters of each name. Together they keep the results within Juju's size limit.
const ROWS_MAX: usize = 20;
const NAME_CHARS_MAX: usize = 200;

/// Reports the space that the keys with parameter `prefix` take.
///
/// # Errors
///
/// When the member does not respond, or runs a release without this call.
pub(crate) fn usage(unit: &Unit, parameters: &Parameters) -> Outcome {
    let prefix = parameters.string("prefix")?.unwrap_or_default();
    let is_v2 = parameters.bool("v2")?.unwrap_or(false);
    let answer = match unit.agent().usage(prefix, parameters.int("depth")?, is_v2) {
        Err(error) if error.code() == "unknown-path" => {
            return Err(Failure::new(
                "this unit's member runs an earlier release, which cannot report usage: upgrade it",
            ));
        }
        answer => answer.map_err(|error| refused(unit, "report usage", error))?,
    };
    let total = &answer["total"];
    let prefix_columns = ["live_bytes", "history_bytes", "keys", "leased_keys"];
    Ok(results([
        ("output", table(&prefixes(&answer), &prefix_columns, "prefix")),
        ("largest-keys", table(&answer["largest_keys"], &["live_bytes"], "key")),
        (
            "most-rewritten-keys",
            table(&answer["most_rewritten_keys"], &["revisions", "history_bytes"], "key"),
        ),
        ("keys", total["keys"].to_string()),
        ("live-bytes", total["live_bytes"].to_string()),
        ("history-bytes", total["history_bytes"].to_string()),
    ]))
}

/// The prefixes, with a row for the keys that are in none of them, largest first.
fn prefixes(answer: &Value) -> Value {
    let bytes = |row: &Value| -> u64 {
        ["live_bytes", "history_bytes"].iter().filter_map(|field| row[field].as_u64()).sum()
    };
    let mut rows = answer["prefixes"].as_array().cloned().unwrap_or_default();
    let mut unprefixed = answer["unprefixed"].clone();
    if bytes(&unprefixed) > 0 {
        unprefixed["name"] = "(no prefix)".into();
        rows.insert(rows.partition_point(|row| bytes(row) >= bytes(&unprefixed)), unprefixed);
    }
    rows.into()
}

/// Renders numeric fields and the name of each entry. The member has escaped the names.
fn table(entries: &Value, fields: &[&str], name_title: &str) -> String {
    let entries = entries.as_array().map_or(&[][..], Vec::as_slice);
    if entries.is_empty() {
        return "none".to_owned();
    }
    let line = |cells: Vec<String>, name: &str| {
        let cells = cells.iter().map(|cell| format!("{cell:<15}"));
        cells.chain([name.chars().take(NAME_CHARS_MAX).collect()]).collect::<String>()
    };
    let titles = line(fields.iter().map(|field| field.replace('_', " ")).collect(), name_title);
    let rows = entries.iter().take(ROWS_MAX).map(|entry| {
        line(
            fields.iter().map(|field| entry[field].to_string()).collect(),
            entry["name"].as_str().unwrap_or_default(),
        )
    });
    std::iter::once(titles.to_uppercase()).chain(rows).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn keys_in_no_prefix_get_a_row_unless_the_member_is_older() {
        let mut answer = json!({ "prefixes": [{ "name": "/a/", "live_bytes": 1 }] });
        assert_eq!(prefixes(&answer), answer["prefixes"]);
        answer["unprefixed"] = json!({ "name": "", "live_bytes": 2 });
        assert_eq!(prefixes(&answer)[0], json!({ "name": "(no prefix)", "live_bytes": 2 }));
    }
}
