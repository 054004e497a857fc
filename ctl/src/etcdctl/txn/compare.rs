//! Parses a transaction's comparisons, such as `mod("key") > "0"`.

use api::etcdserverpb::Compare;
use api::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};

use crate::flags::{ValueError, decimal, hex};
use crate::model::quote::{quoted, unquoted};

/// Why a line is not a comparison.
#[derive(Debug, thiserror::Error)]
pub enum CompareError {
    #[error("malformed comparison: {line} (example: mod(\"key\") > \"0\")")]
    NoParenthesis { line: String },
    /// Parsing stopped before the value. The parts that were not reached are empty.
    #[error("malformed comparison: {line}; got {target}({}) {operator} \"\"", quoted(.key))]
    Incomplete { line: String, target: String, key: Vec<u8>, operator: String },
    #[error("malformed comparison: {line} (unknown operator {operator}: =, !=, < or >)")]
    UnknownOperator { line: String, operator: String },
    #[error("malformed comparison: {line} (unknown target {target})")]
    UnknownTarget { line: String, target: String },
    #[error("invalid txn compare request: {line} ({cause})")]
    InvalidOperand { line: String, cause: ValueError },
}

/// Parses one comparison.
///
/// # Errors
/// When the line is malformed; the message shows the part that was parsed.
pub fn read(line: &[u8]) -> Result<Compare, CompareError> {
    let shown = String::from_utf8_lossy(line).into_owned();
    let Some(open) = line.iter().position(|&byte| byte == b'(') else {
        return Err(CompareError::NoParenthesis { line: shown });
    };
    let target = String::from_utf8_lossy(&line[..open]).into_owned();
    let parts = Parts::read(&line[open + 1..]);
    let Parts { key, operator, value: Some(value) } = &parts else {
        let Parts { key, operator, .. } = parts;
        return Err(CompareError::Incomplete { line: shown, target, key, operator });
    };
    let result = match operator.as_str() {
        "=" => CompareResult::Equal,
        "!=" => CompareResult::NotEqual,
        ">" => CompareResult::Greater,
        "<" => CompareResult::Less,
        _ => return Err(CompareError::UnknownOperator { line: shown, operator: operator.clone() }),
    };
    let text = String::from_utf8_lossy(value);
    let (target, operand) = match target.as_str() {
        "ver" | "version" => (CompareTarget::Version, decimal(&text).map(TargetUnion::Version)),
        "c" | "create" => (CompareTarget::Create, decimal(&text).map(TargetUnion::CreateRevision)),
        "m" | "mod" => (CompareTarget::Mod, decimal(&text).map(TargetUnion::ModRevision)),
        "val" | "value" => (CompareTarget::Value, Ok(TargetUnion::Value(value.clone().into()))),
        "lease" => (CompareTarget::Lease, hex(&text).map(TargetUnion::Lease)),
        _ => return Err(CompareError::UnknownTarget { line: shown, target }),
    };
    let operand = operand.map_err(|cause| CompareError::InvalidOperand { line: shown, cause })?;
    Ok(Compare {
        result: result.into(),
        target: target.into(),
        key: key.clone().into(),
        target_union: Some(operand),
        ..Compare::default()
    })
}

/// The parts of a comparison after the opening parenthesis, as far as they could be parsed.
#[derive(Default)]
struct Parts {
    key: Vec<u8>,
    operator: String,
    value: Option<Vec<u8>>,
}

impl Parts {
    /// Parses `"key") operator "value"`, ignoring any trailing text.
    fn read(text: &[u8]) -> Self {
        let mut parts = Self::default();
        let Some((key, rest)) = unquoted(text.trim_ascii_start()) else { return parts };
        parts.key = key;
        let Some(rest) = rest.strip_prefix(b")").and_then(spaced) else { return parts };
        let end = rest.iter().position(u8::is_ascii_whitespace).unwrap_or(rest.len());
        parts.operator = String::from_utf8_lossy(&rest[..end]).into_owned();
        parts.value = spaced(&rest[end..]).and_then(unquoted).map(|(value, _)| value);
        parts
    }
}

/// Skips leading whitespace; `None` if there is none.
fn spaced(text: &[u8]) -> Option<&[u8]> {
    let rest = text.trim_ascii_start();
    (rest.len() < text.len()).then_some(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comparisons_parse_every_target() {
        let compare = read(br#"mod("a\x00") != "7" and more"#).unwrap();
        assert_eq!(
            (compare.result(), compare.target()),
            (CompareResult::NotEqual, CompareTarget::Mod)
        );
        assert_eq!(
            (&compare.key[..], compare.target_union),
            (&b"a\0"[..], Some(TargetUnion::ModRevision(7)))
        );
        assert!(read(b"lease(`a`) = `1f`").is_ok());
    }

    #[test]
    fn errors_show_what_was_parsed() {
        let cases = [
            ("bogus", "malformed comparison: bogus ("),
            (
                r#"bogus("a") = "1""#,
                r#"malformed comparison: bogus("a") = "1" (unknown target bogus)"#,
            ),
            (r#"mod("a") = 1"#, r#"malformed comparison: mod("a") = 1; got mod("a") = """#),
            ("mod(a) = \"1\"", "malformed comparison: mod(a) = \"1\"; got mod(\"\")  \"\""),
            (r#"mod("a")= "1""#, r#"malformed comparison: mod("a")= "1"; got mod("a")  """#),
            (r#"mod("a") ? "1""#, r#"malformed comparison: mod("a") ? "1" (unknown operator ?"#),
            (r#"mod("a") = "x""#, r#"invalid txn compare request: mod("a") = "x" (strconv"#),
        ];
        for (line, expected) in cases {
            let text = read(line.as_bytes()).unwrap_err().to_string();
            assert!(text.starts_with(expected), "{text}");
        }
    }
}
