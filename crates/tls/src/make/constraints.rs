//! Tells which SANs the name constraints of CAs permit (RFC 5280, section 4.2.1.10), before a certificate has them.

use std::net::IpAddr;

use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, GeneralSubtree};
use x509_parser::prelude::FromDer;

use crate::material;

/// Whether no certificate in `chain_pem` forbids this DNS name or IP address. What cannot be parsed forbids nothing
/// here: verification rejects it.
pub fn permits(chain_pem: &str, san: &str) -> bool {
    let chain = material::certificates(chain_pem.as_bytes()).unwrap_or_default();
    chain.iter().all(|der| is_permitted_by(der, san))
}

fn is_permitted_by(ca_der: &[u8], san: &str) -> bool {
    let Ok((_, ca)) = X509Certificate::from_der(ca_der) else { return true };
    let Ok(Some(constraints)) = ca.name_constraints() else { return true };
    let verdicts = |subtrees: &Option<Vec<GeneralSubtree<'_>>>| {
        Vec::from_iter(subtrees.iter().flatten().filter_map(|subtree| covers(&subtree.base, san)))
    };
    if verdicts(&constraints.value.excluded_subtrees).contains(&true) {
        return false;
    }
    let permitted = verdicts(&constraints.value.permitted_subtrees);
    permitted.is_empty() || permitted.contains(&true)
}

/// `None` if the subtree is about another type of name.
fn covers(base: &GeneralName<'_>, san: &str) -> Option<bool> {
    match (base, san.parse::<IpAddr>()) {
        (GeneralName::DNSName(domain), Err(_)) => Some(is_in_domain(san, domain)),
        (GeneralName::IPAddress(range), Ok(IpAddr::V4(ip))) => {
            Some(is_in_range(&ip.octets(), range))
        }
        (GeneralName::IPAddress(range), Ok(IpAddr::V6(ip))) => {
            Some(is_in_range(&ip.octets(), range))
        }
        _ => None,
    }
}

/// A domain with a leading dot covers only its subdomains, and an empty one covers all names.
fn is_in_domain(name: &str, domain: &str) -> bool {
    let (name, domain) = (name.to_ascii_lowercase(), domain.to_ascii_lowercase());
    let Some(prefix) = name.strip_suffix(&domain) else { return false };
    domain.is_empty() || domain.starts_with('.') || prefix.is_empty() || prefix.ends_with('.')
}

/// `range` is a network address followed by its mask.
fn is_in_range(address: &[u8], range: &[u8]) -> bool {
    if range.len() != 2 * address.len() {
        return false;
    }
    let (network, mask) = range.split_at(address.len());
    (0..address.len()).all(|at| address[at] & mask[at] == network[at] & mask[at])
}
