//! A member's name and host, as an operator gives them.

use std::net::{IpAddr, Ipv6Addr};

use serde::{Deserialize, Serialize};

use super::pki::{BACKUP_COMMON_NAME, ROOT};
use crate::flags::wrong;
use crate::model::failure::Failure;

/// The port for clients.
pub const CLIENT_PORT: u16 = 2379;
/// The port for other members.
pub const PEER_PORT: u16 = 2380;

/// The largest cluster that a member's `--cluster-size` accepts.
const MEMBERS_MAX: usize = 7;

/// The longest common name that X.509 allows.
const NAME_BYTES_MAX: usize = 64;

/// A member. Both parts are safe in file names, YAML, URLs and shell words.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The member's `--name`, and the common name of its certificates.
    pub name: String,
    /// The DNS name or IP address at which clients and peers reach the member.
    pub address: String,
}

impl Member {
    /// Parses `[NAME=]HOST`.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn parse(word: &str) -> Result<Self, Failure> {
        let (name, address) = word.split_once('=').unwrap_or((word, word));
        Self::new(name, address)
    }

    /// Checks both parts.
    ///
    /// # Errors
    /// When the address is not a host, or the name is reserved or has unusual characters.
    pub fn new(name: &str, address: &str) -> Result<Self, Failure> {
        let is_host = match address.parse::<IpAddr>() {
            Ok(address) => !address.is_unspecified(),
            Err(_) => is_dns_name(address),
        };
        if !is_host {
            return Err(wrong(format!(
                "{address:?} is not a host's DNS name or IP address; give it without a user, scheme or port"
            )));
        }
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.:".contains(letter);
        // The name is the CN of a certificate that the client port accepts, so `root` would be that user.
        let is_reserved =
            [ROOT, "ca", BACKUP_COMMON_NAME].iter().any(|taken| name.eq_ignore_ascii_case(taken));
        let fits = (1..=NAME_BYTES_MAX).contains(&name.len()) && !name.starts_with('.');
        if is_reserved || !fits || !name.chars().all(is_plain) {
            return Err(wrong(format!(
                "{name:?} cannot be a member's name; use NAME={address}, with up to {NAME_BYTES_MAX} \
                 letters, digits and dashes, other than root, ca and {BACKUP_COMMON_NAME}"
            )));
        }
        Ok(Self { name: name.to_owned(), address: address.to_owned() })
    }

    /// The URL of one of the member's ports, in one spelling for each address.
    pub fn url(&self, port: u16) -> String {
        match self.address.parse::<Ipv6Addr>() {
            Ok(address) => format!("https://[{address}]:{port}"),
            Err(_) => format!("https://{}:{port}", self.address.to_ascii_lowercase()),
        }
    }

    /// Whether both members are on one host.
    pub fn has_address_of(&self, other: &Self) -> bool {
        self.url(PEER_PORT) == other.url(PEER_PORT)
    }
}

/// Checks that the members can form a cluster.
///
/// # Errors
/// When there are none or too many, or two share a name or an address.
pub fn check_list(members: &[Member]) -> Result<(), Failure> {
    if !(1..=MEMBERS_MAX).contains(&members.len()) {
        return Err(wrong(format!(
            "a cluster requires 1 to {MEMBERS_MAX} members, each as HOST or NAME=HOST"
        )));
    }
    check_distinct(members)
}

/// Checks that no two members have the same name or host.
///
/// # Errors
/// Names the member that repeats.
pub fn check_distinct(members: &[Member]) -> Result<(), Failure> {
    for (place, member) in members.iter().enumerate() {
        let repeats = |other: &Member| {
            other.name.eq_ignore_ascii_case(&member.name) || other.has_address_of(member)
        };
        if members[..place].iter().any(repeats) {
            let Member { name, address } = member;
            return Err(wrong(format!(
                "{name} at {address} repeats the name or host of another member"
            )));
        }
    }
    Ok(())
}

/// Whether the text can be a SAN: an IP address, or a DNS name that may begin with a wildcard.
pub fn is_san(text: &str) -> bool {
    text.parse::<IpAddr>().is_ok() || is_dns_name(text.strip_prefix("*.").unwrap_or(text))
}

/// Whether the text is a DNS name. A numeric last label is a mistyped IP address.
fn is_dns_name(text: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || letter == '-';
    let is_label = |label: &str| {
        (1..=63).contains(&label.len()) && !label.starts_with('-') && label.chars().all(is_plain)
    };
    let last = text.rsplit('.').next().unwrap_or(text);
    text.len() <= 253 && text.split('.').all(is_label) && last.parse::<u64>().is_err()
}
