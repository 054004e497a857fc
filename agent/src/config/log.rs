//! The flags about log lines.

use std::path::PathBuf;

use serde::Deserialize;

use super::build::FlagReader;
use super::error::ConfigError;
use super::types::{LogConfig, LogFormat, LogLevel, LogOutput, LogRotation};

/// Maximum number of outputs; each has its own thread.
const OUTPUTS_MAX: usize = 8;

/// The size in megabytes that `maxsize` 0 stands for, as in etcd.
const ROTATION_DEFAULT_MB: u64 = 100;

pub(super) fn log(get: &FlagReader<'_>) -> Result<LogConfig, ConfigError> {
    get.text("logger")?;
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
    let words = get.list(flag)?;
    if words.is_empty() {
        return Err(invalid("expected stderr, stdout, systemd/journal or file paths".into()));
    }
    if words.len() > OUTPUTS_MAX {
        return Err(invalid(format!("expected at most {OUTPUTS_MAX} outputs")));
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

pub(super) fn output(word: &str) -> LogOutput {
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
    maxsize: u64,
    maxage: u64,
    maxbackups: u64,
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
    if files != 1 {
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
        return Err(invalid("localtime false: rotated file names always use UTC"));
    }
    let megabytes = if json.maxsize == 0 { ROTATION_DEFAULT_MB } else { json.maxsize };
    let file_bytes_max = megabytes.checked_mul(1 << 20).ok_or_else(|| invalid("megabytes"))?;
    let some = |number: u64| Some(number).filter(|number| *number > 0);
    Ok(LogRotation {
        file_bytes_max,
        days_max: some(json.maxage),
        files_max: some(json.maxbackups).map(|files| usize::try_from(files).unwrap_or(usize::MAX)),
        compress: json.compress,
    })
}

/// Requires a JSON object; serde alone would also accept an array.
fn parse(text: &str) -> serde_json::Result<RotationJson> {
    let object: serde_json::Map<String, serde_json::Value> = serde_json::from_str(text)?;
    serde_json::from_value(object.into())
}
