//! Parses and validates the parameters of a v2 keys request.

use http::Method;
use store::v2::{Error, ErrorCode, Expected, Index, New, Path, UnixNanos, Write};

use super::form::Form;
use crate::services::v2::Read;

/// All parameters. Those that do not apply to the method are parsed and ignored.
#[derive(Debug, PartialEq, Eq)]
pub struct Parameters {
    value: String,
    dir: bool,
    ttl_s: Option<u64>,
    refresh: bool,
    prev_exist: Option<bool>,
    expected: Expected,
    recursive: bool,
    quorum: bool,
    wait: bool,
    /// Keep watching after the first event.
    pub stream: bool,
    /// The first event to wait for.
    pub wait_index: Option<Index>,
    /// Answer a write without the nodes.
    pub no_value_on_success: bool,
}

impl Parameters {
    /// Parses the parameters in etcd's order, which determines the first error reported.
    ///
    /// # Errors
    /// `IndexNotANumber`, `InvalidField`, `PrevValueRequired`, `TtlNotANumber`, `ValueOnRefresh`,
    /// `TtlRequiredOnRefresh`.
    pub fn read(form: &Form, method: &Method) -> Result<Self, Error> {
        let prev_index = number(form, "prevIndex", ErrorCode::IndexNotANumber)?;
        let wait_index = number(form, "waitIndex", ErrorCode::IndexNotANumber)?;
        let (recursive, _sorted) = (flag(form, "recursive")?, flag(form, "sorted")?);
        let (wait, dir) = (flag(form, "wait")?, flag(form, "dir")?);
        let (quorum, stream) = (flag(form, "quorum")?, flag(form, "stream")?);
        if wait && method != Method::GET {
            let cause = r#""wait" can only be used with GET requests"#;
            return Err(wrong(ErrorCode::InvalidField, cause));
        }
        let prev_value = form.get("prevValue");
        if prev_value == Some("") {
            return Err(wrong(ErrorCode::PrevValueRequired, r#""prevValue" cannot be empty"#));
        }
        let no_value_on_success = flag(form, "noValueOnSuccess")?;
        let ttl_s = match form.get("ttl") {
            Some("") | None => None,
            Some(_) => number(form, "ttl", ErrorCode::TtlNotANumber)?,
        };
        let parameters = Self {
            value: form.get("value").unwrap_or_default().to_owned(),
            dir,
            ttl_s,
            prev_exist: bare_flag(form, "prevExist")?,
            refresh: bare_flag(form, "refresh")?.unwrap_or_default(),
            expected: Expected::from_parameters(
                prev_value.unwrap_or_default(),
                prev_index.unwrap_or_default(),
            ),
            recursive,
            quorum,
            wait,
            stream,
            wait_index: wait_index.filter(|index| *index != 0).map(Index),
            no_value_on_success,
        };
        parameters.check_refresh()?;
        Ok(parameters)
    }

    fn check_refresh(&self) -> Result<(), Error> {
        if !self.refresh {
            return Ok(());
        }
        if !self.value.is_empty() {
            return Err(wrong(ErrorCode::ValueOnRefresh, "A value was provided on a refresh"));
        }
        if self.ttl_s.is_none() {
            return Err(wrong(ErrorCode::TtlRequiredOnRefresh, "No TTL value set"));
        }
        Ok(())
    }

    /// Makes a PUT create-only, regardless of `prevExist`.
    pub fn demand_creation(&mut self) {
        self.prev_exist = Some(false);
    }

    /// Whether a GET is a watch. `quorum=true` takes precedence and makes it a read.
    pub fn waits(&self) -> bool {
        self.wait && !self.quorum
    }

    /// Whether a watch includes descendants.
    pub fn is_recursive(&self) -> bool {
        self.recursive
    }

    /// What a GET or HEAD reads; a HEAD never asks for a quorum.
    pub fn to_read(&self, method: &Method, path: Path) -> Read {
        let quorum = self.quorum && method == Method::GET;
        Read { path, recursive: self.recursive, quorum }
    }

    /// The write for a PUT, POST or DELETE request.
    pub fn into_write(self, method: &Method, path: Path, now: UnixNanos) -> Write {
        if method == Method::DELETE {
            return Write::delete(path, self.expected, self.dir, self.recursive);
        }
        let new = New {
            value: self.value.into(),
            directory: self.dir,
            expires: self.ttl_s.and_then(|ttl_s| now.after_s(ttl_s)),
            refresh: self.refresh,
        };
        match *method {
            Method::POST => Write::CreateInOrder(path, new),
            _ => Write::put(path, self.prev_exist, self.expected, new),
        }
    }
}

/// An error for a request that is rejected without reading the store.
pub fn wrong(code: ErrorCode, cause: &str) -> Error {
    Error::new(code, cause, Index(0))
}

fn number(form: &Form, name: &str, code: ErrorCode) -> Result<Option<u64>, Error> {
    let Some(text) = form.get(name) else { return Ok(None) };
    // Go takes digits alone, Rust a sign too.
    let number = if text.starts_with('+') { None } else { text.parse::<u64>().ok() };
    number.map(Some).ok_or_else(|| wrong(code, &format!("invalid value for \"{name}\"")))
}

fn flag(form: &Form, name: &str) -> Result<bool, Error> {
    let cause = || wrong(ErrorCode::InvalidField, &format!("invalid value for \"{name}\""));
    form.get(name).map_or(Ok(false), |text| parse_bool(text).ok_or_else(cause))
}

/// As [`flag`], for a flag whose absence differs from `false`. etcd's error text has no quotes for these.
fn bare_flag(form: &Form, name: &str) -> Result<Option<bool>, Error> {
    let cause = || wrong(ErrorCode::InvalidField, &format!("invalid value for {name}"));
    form.get(name).map(|text| parse_bool(text).ok_or_else(cause)).transpose()
}

/// Parses a boolean as Go's `strconv.ParseBool` does.
fn parse_bool(text: &str) -> Option<bool> {
    match text {
        "1" | "t" | "T" | "true" | "TRUE" | "True" => Some(true),
        "0" | "f" | "F" | "false" | "FALSE" | "False" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
