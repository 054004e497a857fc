//! Status texts about TLS and certificates.

use std::fmt;

use health::Expiry;

use super::foreign::cause_in;

const DAY_S: i64 = 24 * 3600;

/// A problem or the progress of TLS. An `issuer` is `application NAME` or `the Juju leader`.
#[derive(Debug, Clone, Copy)]
pub(crate) enum TlsText<'a> {
    AwaitingAnyCertificate,
    AwaitingCertificate { issuer: &'a str },
    AwaitingTrust { issuer: &'a str },
    UnusableCertificate { issuer: &'a str, reason: &'a str },
    Refused { issuer: &'a str, subject: &'a str, reason: &'a str },
    Unsigned { issuer: &'a str, subject: &'a str },
    RotatingCa { has_packaged_credentials: bool },
    PackagedCaRetired,
    NotRenewed { issuer: &'a str, expiry: Expiry },
    Changing(TlsChange),
    AwaitingUnits(TlsChange, &'a [String]),
    AwaitingClients(TlsChange),
    ClientPortNeedsTls,
    KeptOnForAuth,
    CommonNameChanged,
}

/// A transition of the whole application.
#[derive(Debug, Clone, Copy)]
pub(crate) enum TlsChange {
    On,
    Off,
}

impl fmt::Display for TlsChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::On => "turning TLS on",
            Self::Off => "turning TLS off",
        })
    }
}

impl fmt::Display for TlsText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::AwaitingAnyCertificate => f.write_str("waiting for a certificate"),
            Self::AwaitingCertificate { issuer } => {
                write!(f, "waiting for a certificate from {issuer}")
            }
            Self::AwaitingTrust { issuer } => {
                write!(f, "waiting for units and clients to trust {issuer} (tls-grace)")
            }
            Self::UnusableCertificate { issuer, reason } => {
                write!(f, "the certificate from {issuer} cannot be used: {}; check the issuer", cause_in(reason))
            }
            Self::Refused { issuer, subject, reason } => {
                write!(f, "{issuer} refuses the CSR for {subject}: {}; check the issuer", cause_in(reason))
 }
 Self::Unsigned { issuer, subject } => write!(f, "{issuer} has not signed the CSR for {subject}: if this lasts, sign it there, or check the issuer"),
 Self::RotatingCa { has_packaged_credentials: false } => f.write_str("rotating the CA (tls-grace)"),
 Self::RotatingCa { has_packaged_credentials: true } => f.write_str("rotating the CA (tls-grace): afterwards, run package-client-credentials"),
 Self::PackagedCaRetired => f.write_str("packaged credentials have a retired CA: run package-client-credentials here"),
            Self::NotRenewed { issuer, expiry } => write!(
                f,
                "this unit's certificate {} and {issuer} has not renewed it: check the issuer",
                expiry_text(expiry)
            ),
            Self::Changing(change) => write!(f, "{change}"),
            Self::AwaitingUnits(change, units) => {
                write!(f, "{change}, waiting for {}", units.join(", "))
            }
            Self::AwaitingClients(change) => {
                write!(f, "{change}: waiting for clients to switch (tls-grace)")
            }
            Self::ClientPortNeedsTls => f.write_str(
                "relation client-certificates needs TLS between members: set option tls or relate endpoint \
                 certificates",
            ),
            Self::KeptOnForAuth => f.write_str(
                "option auth keeps TLS on, without renewals: set option tls, relate certificates, or reset auth",
            ),
            Self::CommonNameChanged => f.write_str(
                "the provider changed the common name, which bypasses auth: correct that, then run renew-certificates",
            ),
        }
    }
}

fn expiry_text(expiry: Expiry) -> String {
    match expiry {
        Expiry::Expired => "has expired".to_owned(),
        Expiry::Soon { left_s } if left_s >= DAY_S => format!("expires in {} d", left_s / DAY_S),
        Expiry::Soon { left_s } => format!("expires in {} h", left_s / 3600),
    }
}
