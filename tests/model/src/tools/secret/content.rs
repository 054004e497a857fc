//! Secret content: parsing and size limits.

use crate::state::Bag;
use crate::tools::args::Args;
use crate::tools::{Job, ToolError, usage};

/// A Juju version's size limits for secrets.
struct SizeLimits {
    value_bytes_max: usize,
    content_bytes_max: usize,
    /// Whether the limits apply to the base64-encoded size.
    is_encoded: bool,
}

const SMALL: SizeLimits =
    SizeLimits { value_bytes_max: 8 * 1024, content_bytes_max: 64 * 1024, is_encoded: false };
const LARGE: SizeLimits =
    SizeLimits { value_bytes_max: 1_000_000, content_bytes_max: 1_000_000, is_encoded: true };

/// Marks a value that is base64 already.
const BASE64: &str = "#base64";
/// Marks a value that is the name of a file.
const FILE: &str = "#file";

/// The content in `k=v`, `k#base64=v`, `k#file=path` and `--file`; empty when none is given.
pub(super) fn read(job: &Job<'_>, args: &Args) -> Result<Bag, ToolError> {
    let room = if job.state.juju.has_small_secrets() { SMALL } else { LARGE };
    let mut given =
        args.flag("file").map(|file| job.map_file(file)).transpose()?.unwrap_or_default();
    for arg in args.rest.iter().filter(|arg| arg.contains('=')) {
        let (key, value) = arg.split_once('=').unwrap_or((arg, ""));
        match key.strip_suffix(FILE) {
            Some(key) => given.insert(key.into(), of_file(job, value, &room)?),
            None => given.insert(key.into(), value.into()),
        };
    }
    let mut content = Bag::new();
    let mut bytes = 0;
    for (key, value) in given {
        let (key, is_base64) = match key.strip_suffix(BASE64) {
            Some(key) => (key, true),
            None => (key.as_str(), false),
        };
        if !is_key(key) {
            return usage(format!("key \"{key}\" not valid"));
        }
        bytes += room.admit(key, &value, is_base64)?;
        content.insert(key.into(), if is_base64 { decode(&value)? } else { value });
    }
    if bytes > room.content_bytes_max {
        return usage(format!("{} too large: {bytes} bytes", room.name()));
    }
    Ok(content)
}

fn of_file(job: &Job<'_>, name: &str, room: &SizeLimits) -> Result<String, ToolError> {
    let text = job.file(name)?;
    if text.len() > room.value_bytes_max {
        let path = std::path::Path::new(&job.request.dir).join(name);
        return usage(format!(
            "secret content in file \"{}\" too large: {} bytes",
            path.display(),
            text.len()
        ));
    }
    Ok(text)
}

impl SizeLimits {
    /// Checks a value against the limit and returns its size.
    fn admit(&self, key: &str, value: &str, is_base64: bool) -> Result<usize, ToolError> {
        let grows = self.is_encoded && !is_base64;
        let bytes = if grows { value.len().div_ceil(3) * 4 } else { value.len() };
        if bytes > self.value_bytes_max {
            return usage(format!("{} for key \"{key}\" too large: {bytes} bytes", self.name()));
        }
        Ok(bytes)
    }

    fn name(&self) -> &'static str {
        if self.is_encoded { "base64 encoded secret content" } else { "secret content" }
    }
}

/// Lower-case letters, digits and single inner hyphens, three characters at least.
fn is_key(key: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    key.len() >= 3
        && key.starts_with(|c: char| c.is_ascii_lowercase())
        && key.chars().all(is_plain)
        && !key.ends_with('-')
        && !key.contains("--")
}

fn decode(text: &str) -> Result<String, ToolError> {
    const ALPHABET: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let (mut bits, mut count, mut bytes) = (0_u32, 0, Vec::new());
    for c in text.bytes().filter(|c| *c != b'=') {
        let Some(digit) = ALPHABET.iter().position(|known| *known == c) else {
            return usage("illegal base64 data");
        };
        (bits, count) = (bits << 6 | u32::try_from(digit).expect("an index of 64"), count + 6);
        if count >= 8 {
            count -= 8;
            bytes.push(u8::try_from(bits >> count & 0xff).expect("masked to a byte"));
        }
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
