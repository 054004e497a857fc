//! Which release the options ask for.

use juju::Config;
use release::{Sum, SumError};

use super::values::{OptionTypeError, shown, text};

/// The configured release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// No URL is set: use the resource if there is one, otherwise the bundled release.
    Carried {
        /// `source-sum`, for the resource.
        sum: Option<String>,
    },
    /// `bin-source` with `source-sum`.
    Url {
        /// URL of the archive.
        address: String,
        /// The archive's checksum, in lower case.
        sum: String,
    },
}

/// Why `bin-source` or `source-sum` is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SourceError {
    /// The value has the wrong type.
    #[error(transparent)]
    WrongType(#[from] OptionTypeError),
    /// A release of etcd, which bundles written for the earlier charm specify.
    #[error(
        "option bin-source names a release of etcd, but this charm runs Quorate: reset bin-source and source-sum"
    )]
    EtcdRelease,
    /// A download is never installed without a checksum.
    #[error(
        "option source-sum is empty while bin-source is set: set it to the archive's SHA-1, SHA-256 or SHA-512"
    )]
    MissingChecksum,
    /// `source-sum` does not contain exactly one checksum for the archive.
    #[error(
        "option source-sum {}: use 40 (SHA-1), 64 (SHA-256) or 128 (SHA-512) hexadecimal digits",
        .0.why()
    )]
    InvalidChecksum(SumError),
    /// `bin-source` is not a URL with a supported scheme.
    #[error("option bin-source is `{}`: use an http://, https:// or file:// URL", shown(given))]
    InvalidUrl {
        /// The configured value.
        given: String,
    },
}

impl Source {
    /// Reads and checks `bin-source` and `source-sum`.
    ///
    /// # Errors
    ///
    /// One line that names the option.
    pub fn read(config: &Config) -> Result<Self, SourceError> {
        let address = text(config, "bin-source", "")?;
        let sum = text(config, "source-sum", "")?;
        if address.is_empty() {
            let sum = if sum.is_empty() { None } else { Some(checked_sum(&sum, None)?) };
            return Ok(Self::Carried { sum });
        }
        match sum.as_str() {
            "" if is_etcd_release(&address) => Err(SourceError::EtcdRelease),
            "" => Err(SourceError::MissingChecksum),
            _ => {
                let sum = checked_sum(&sum, Some(file_name(&address)))?;
                check_address(&address).map(|()| Self::Url { address, sum })
            }
        }
    }
}

/// Parses the checksum option. If it lists several checksums, selects the one for `file`.
fn checked_sum(text: &str, file: Option<&str>) -> Result<String, SourceError> {
    let sum = Sum::written(text, file).map_err(SourceError::InvalidChecksum)?;
    Ok(sum.as_str().to_owned())
}

/// True if the URL's file name looks like an etcd release. Other archives may have such a name too, so the contents
/// decide.
pub fn is_etcd_release(address: &str) -> bool {
    let version = file_name(address).strip_prefix("etcd-v");
    version.is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
}

/// The last path segment of a URL, without the query.
fn file_name(address: &str) -> &str {
    let path = address.split(['?', '#']).next().unwrap_or(address);
    path.rsplit('/').next().unwrap_or(path)
}

fn check_address(address: &str) -> Result<(), SourceError> {
    let schemes = ["http://", "https://", "file://"];
    let is_known = schemes.iter().any(|scheme| {
        address.len() > scheme.len() && address.to_ascii_lowercase().starts_with(scheme)
    });
    let is_plain = !address.chars().any(|c| c.is_control() || c.is_whitespace());
    if is_known && is_plain {
        return Ok(());
    }
    Err(SourceError::InvalidUrl { given: address.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(address: &str, sum: &str) -> Result<Source, SourceError> {
        let json = serde_json::json!({"bin-source": address, "source-sum": sum});
        Source::read(&Config::from_config(serde_json::from_value(json).unwrap()))
    }

    #[test]
    fn release_needs_a_url_and_a_checksum() {
        let sum = "AB".repeat(32);
        let several = format!("{sum}  a\n{}  b", "0".repeat(64));
        let url = Source::Url { address: "http://x/y".into(), sum: sum.to_lowercase() };
        assert_eq!(read("http://x/y", &sum), Ok(url));
        assert_eq!(read("", &sum), Ok(Source::Carried { sum: Some(sum.to_lowercase()) }));
        assert_eq!(read("", " \n"), Ok(Source::Carried { sum: None }));
        for (address, sum, why) in [
            ("http://x/y", "", "source-sum is empty"),
            ("ftp://x/y", sum.as_str(), "bin-source"),
            ("http://", sum.as_str(), "bin-source"),
            ("http://x/y", "abc", "3 digits"),
            ("http://x/y", "xyz", "not a hex digit"),
            ("https://x/v2.0.11/etcd-v2.0.11-linux-amd64.tar.gz", "", "a release of etcd"),
            ("http://x/y", several.as_str(), "several sums"),
        ] {
            let line = read(address, sum).unwrap_err().to_string();
            assert!(line.contains(why), "{line}");
        }
    }

    #[test]
    fn checksum_is_parsed_from_sha256sum_output() {
        let (own, other) = ("ab".repeat(32), "0".repeat(64));
        let address = "https://x/quorate.tar.gz?token=1";
        let url = Source::Url { address: address.into(), sum: own.clone() };
        for text in [
            format!("{own}  quorate.tar.gz\n"),
            format!("SHA256 (quorate.tar.gz) = {}\r\n", own.to_uppercase()),
            format!("sha256:{own}"),
            format!("{other}  other.tar.gz\n{own}  quorate.tar.gz\n"),
        ] {
            assert_eq!(read(&format!(" {address}\r\n"), &text).as_ref(), Ok(&url), "{text}");
        }
        let resource = Source::Carried { sum: Some(own.clone()) };
        assert_eq!(read("", &format!("{own}  quorate.tar.gz\n")), Ok(resource));
    }

    #[test]
    fn only_archives_named_like_etcd_releases_are_treated_as_etcd() {
        for (address, is_one) in [
            (
                "https://github.com/etcd-io/etcd/releases/download/v3.5.9/etcd-v3.5.9-linux-amd64.tar.gz",
                true,
            ),
            ("file:///srv/etcd-v2.0.11-linux-amd64.tar.gz?x=/y", true),
            ("https://x/etcd/quorate-1.0.0-linux-x86_64.tar.gz", false),
            ("https://x/etcd-values.tar.gz", false),
        ] {
            assert_eq!(is_etcd_release(address), is_one, "{address}");
        }
    }
}
