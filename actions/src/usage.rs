//! `usage`: which prefixes and keys take the most space.

use hooks::Unit;
use json_types::usage::{UsageReport, UsageRow};
use juju::Parameters;

use crate::outcome::{Outcome, refused, results};

/// Rows of each list, and characters of each name. Together they keep the results within Juju's size limit.
const ROWS_MAX: usize = 20;
const NAME_CHARS_MAX: usize = 200;

/// A numeric column: its title and its value in a row.
type Column = (&'static str, fn(&UsageRow) -> u64);

const LIVE_BYTES: Column = ("live bytes", |row| row.live_bytes);
const HISTORY_BYTES: Column = ("history bytes", |row| row.history_bytes);
const KEYS: Column = ("keys", |row| row.keys);
const LEASED_KEYS: Column = ("leased keys", |row| row.leased_keys);
const REVISIONS: Column = ("revisions", |row| row.revisions);

/// Reports the space that the keys with parameter `prefix` take.
///
/// # Errors
///
/// When the member does not respond.
pub(crate) fn usage(unit: &Unit, parameters: &Parameters) -> Outcome {
    let prefix = parameters.string("prefix")?.unwrap_or_default();
    let is_v2 = parameters.bool("v2")?.unwrap_or(false);
    let report = unit.agent().usage(prefix, parameters.int("depth")?, is_v2);
    let report = report.map_err(|error| refused(unit, "report usage", error))?;
    let prefix_columns = [LIVE_BYTES, HISTORY_BYTES, KEYS, LEASED_KEYS];
    Ok(results([
        ("output", table(&prefixes(&report), &prefix_columns, "prefix")),
        ("largest-keys", table(&report.largest_keys, &[LIVE_BYTES], "key")),
        (
            "most-rewritten-keys",
            table(&report.most_rewritten_keys, &[REVISIONS, HISTORY_BYTES], "key"),
        ),
        ("keys", report.total.keys.to_string()),
        ("live-bytes", report.total.live_bytes.to_string()),
        ("history-bytes", report.total.history_bytes.to_string()),
    ]))
}

/// The prefixes, with a row for the keys that are in none of them, largest first.
fn prefixes(report: &UsageReport) -> Vec<UsageRow> {
    let bytes = |row: &UsageRow| row.live_bytes + row.history_bytes;
    let mut rows = report.prefixes.clone();
    if let Some(unprefixed) = &report.unprefixed
        && bytes(unprefixed) > 0
    {
        let position = rows.partition_point(|row| bytes(row) >= bytes(unprefixed));
        rows.insert(position, UsageRow { name: "(no prefix)".to_owned(), ..unprefixed.clone() });
    }
    rows
}

/// Renders the columns and the name of each row. The member has escaped the names.
fn table(rows: &[UsageRow], columns: &[Column], name_title: &str) -> String {
    if rows.is_empty() {
        return "none".to_owned();
    }
    let line = |cells: Vec<String>, name: &str| {
        let cells = cells.iter().map(|cell| format!("{cell:<15}"));
        cells.chain([name.chars().take(NAME_CHARS_MAX).collect()]).collect::<String>()
    };
    let titles = columns.iter().map(|(title, _)| (*title).to_owned()).collect();
    let mut lines = vec![line(titles, name_title).to_uppercase()];
    for row in rows.iter().take(ROWS_MAX) {
        let cells = columns.iter().map(|(_, value)| value(row).to_string()).collect();
        lines.push(line(cells, &row.name));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_in_no_prefix_get_a_row_if_the_member_counts_them() {
        let row = |name: &str, live_bytes| UsageRow {
            name: name.to_owned(),
            live_bytes,
            ..UsageRow::default()
        };
        let mut report = UsageReport { prefixes: vec![row("/a/", 1)], ..UsageReport::default() };
        assert_eq!(prefixes(&report), report.prefixes);
        report.unprefixed = Some(row("", 2));
        assert_eq!(prefixes(&report)[0], row("(no prefix)", 2));
    }
}
