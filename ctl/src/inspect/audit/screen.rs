//! Renders audit lines as a table. Their texts are already escaped.

use client::audit::{AuditKey, AuditLine, KeyAction};

use crate::output::Align::{Left, Right};
use crate::output::{Column, columns};

const COLUMNS: [Column; 11] = [
    ("TIME", Left),
    ("MEMBER", Left),
    ("API", Left),
    ("USER", Left),
    ("CERTIFICATE", Left),
    ("ADDRESS", Left),
    ("USER AGENT", Left),
    ("OPERATION", Left),
    ("RESULT", Left),
    ("REVISION", Right),
    ("DETAILS", Left),
];

/// The keys that one row shows. `-w json` has all of them.
const KEYS_SHOWN_MAX: usize = 3;

/// Renders one row for each line.
pub fn show(lines: &[AuditLine<'_>]) -> String {
    columns(&COLUMNS, &lines.iter().map(row).collect::<Vec<_>>())
}

fn row(line: &AuditLine<'_>) -> Vec<String> {
    let mut details: Vec<String> = line.keys.iter().take(KEYS_SHOWN_MAX).map(operation).collect();
    if line.keys.len() > KEYS_SHOWN_MAX {
        details.push(format!("{} more", line.keys.len() - KEYS_SHOWN_MAX));
    }
    details.extend(
        [&line.target, &line.error]
            .into_iter()
            .filter(|text| !text.is_empty())
            .map(ToString::to_string),
    );
    vec![
        line.ts.to_string(),
        line.member.to_string(),
        line.api.to_string(),
        line.user.to_string(),
        line.certificate.to_string(),
        line.address.map(|address| address.to_string()).unwrap_or_default(),
        line.user_agent.to_string(),
        line.operation.to_string(),
        line.result.to_string(),
        line.revision.map(|revision| revision.to_string()).unwrap_or_default(),
        details.join("; "),
    ]
}

fn operation(key: &AuditKey<'_>) -> String {
    let action = match key.action {
        KeyAction::Get => "get",
        KeyAction::Put => "put",
        KeyAction::Delete => "delete",
    };
    let keys = match &*key.range_end {
        "" => key.key.to_string(),
        end => format!("[{}, {end})", key.key),
    };
    let ellipsis = if key.is_truncated { "..." } else { "" };
    let deleted = key.deleted.map(|count| format!(" ({count} deleted)")).unwrap_or_default();
    format!("{action} {keys}{ellipsis}{deleted}")
}
