//! The flags about log lines.

use std::path::PathBuf;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::build::FlagReader;
use super::error::ConfigError;
use super::types::{LogConfig, LogFormat, LogLevel, LogOutput, LogRotation};

/// Maximum number of outputs; each has its own thread.
const OUTPUTS_MAX: usize = 8;

/// The size in megabytes that `maxsize` 0 stands for, as in etcd.
const ROTATION_DEFAULT_MB: u64 = 100;

pub(super) fn log(get: &FlagReader<'_>) -> Result<LogConfig, ConfigError> {
    let level = match get.text("log-level")?.as_str() {
        "debug" => LogLevel::Debug,
        "info" => LogLevel::Info,
        "warn" => LogLevel::Warn,
        _ => LogLevel::Error,
    };
    let format = match get.text("log-format")?.as_str() {
        "console" => LogFormat::Console,
        _ => LogFormat::Json,
    };
    // 3.4's --debug is another name of the lowest level.
    let level = if get.bool("debug")? { LogLevel::Debug } else { level };
    let outputs = outputs(get)?;
    let rotation = rotation(get, &outputs)?;
    Ok(LogConfig { level, format, outputs, rotation })
}

fn outputs(get: &FlagReader<'_>) -> Result<Vec<LogOutput>, ConfigError> {
    let flag = "log-outputs";
    let invalid = |expected: String| get.settings.invalid(flag, expected);
    let mut words = get.list(flag)?;
    if words.is_empty() {
        return Err(invalid("expected stderr, stdout, systemd/journal or file paths".into()));
    }
    if words.len() > OUTPUTS_MAX {
        get.warn(flag, &format!("only the first {OUTPUTS_MAX} outputs are used"));
        words.truncate(OUTPUTS_MAX);
    }
    if words.len() > 1 && words.iter().any(|word| word.eq_ignore_ascii_case("default")) {
        return Err(invalid("default cannot be combined with other outputs".into()));
    }
    let mut outputs = Vec::with_capacity(words.len());
    for word in words {
        let output = output(&word);
        if !outputs.contains(&output) {
            outputs.push(output);
        }
    }
    Ok(outputs)
}

/// As in etcd, a file may also be written as a `file://` URL.
pub(super) fn output(word: &str) -> LogOutput {
    let path = word.strip_prefix("file://localhost").or_else(|| word.strip_prefix("file://"));
    let word = path.filter(|path| path.starts_with('/')).unwrap_or(word);
    match word.to_ascii_lowercase().as_str() {
        "default" | "stderr" | "/dev/stderr" => LogOutput::Stderr,
        "stdout" | "/dev/stdout" => LogOutput::Stdout,
        "systemd/journal" => LogOutput::Journal,
        _ => LogOutput::File(PathBuf::from(word)),
    }
}

/// etcd's rotation JSON, with the field names of its Go library. Unknown keys are ignored, as in etcd.
#[derive(Default, Deserialize)]
#[serde(default)]
struct RotationJson {
    maxsize: i64,
    maxage: i64,
    maxbackups: i64,
    localtime: bool,
    compress: bool,
}

fn rotation(
    get: &FlagReader<'_>,
    outputs: &[LogOutput],
) -> Result<Option<LogRotation>, ConfigError> {
    if !get.bool("enable-log-rotation")? {
        return Ok(None);
    }
    let files = outputs.iter().filter(|output| matches!(output, LogOutput::File(_))).count();
    if files == 0 {
        get.warn("enable-log-rotation", "nothing is rotated, because --log-outputs names no file");
        return Ok(None);
    }
    if files > 1 {
        return Err(ConfigError::Rule(format!(
            "--enable-log-rotation needs exactly one file in --log-outputs, found {files}"
        )));
    }
    rotation_of(get, "log-rotation-config-json").map(Some)
}

/// Reads a flag that holds etcd's rotation JSON.
pub(super) fn rotation_of(get: &FlagReader<'_>, flag: &str) -> Result<LogRotation, ConfigError> {
    let invalid = |reason: &str| get.settings.invalid(flag, format!("expected {reason}"));
    let json = parse(&get.text(flag)?).map_err(|error| {
        invalid(&format!("an object such as {{\"maxsize\": 100, \"maxbackups\": 3}}: {error}"))
    })?;
    if json.localtime {
        get.warn(flag, "localtime has no effect: the names of rotated files use UTC");
    }
    let some = |number: i64| u64::try_from(number).ok().filter(|number| *number > 0);
    Ok(LogRotation {
        file_bytes_max: some(json.maxsize).unwrap_or(ROTATION_DEFAULT_MB).saturating_mul(1 << 20),
        days_max: some(json.maxage),
        files_max: some(json.maxbackups).map(|files| usize::try_from(files).unwrap_or(usize::MAX)),
        compress: json.compress,
        fits_disk: false,
    })
}

/// Reads a JSON object as Go does: keys in any case, and `null` for the default.
fn parse(text: &str) -> serde_json::Result<RotationJson> {
    let object: Map<String, Value> = serde_json::from_str(text)?;
    let given = object.into_iter().filter(|(_, value)| !value.is_null());
    let object = given.map(|(key, value)| (key.to_ascii_lowercase(), value)).collect();
    serde_json::from_value(Value::Object(object))
}
