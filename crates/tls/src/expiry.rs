//! Expiry times of the loaded certificates.

/// When the loaded certificates expire, in seconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Expiry {
    /// Expiry of this side's own certificate; `None` if it has no certificate.
    pub leaf: Option<i64>,
    /// Earliest expiry among the trusted CAs; `None` if there is no CA bundle.
    pub ca: Option<i64>,
}

/// How close a certificate is to expiry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExpiryStage {
    /// More than 30 days remain, or there is no certificate.
    Fine,
    /// The certificate expires within 30 days.
    Month,
    /// The certificate expires within 7 days.
    Week,
    /// The certificate has expired.
    Expired,
}

const DAY_S: i64 = 24 * 3600;

impl Expiry {
    /// The earlier of the leaf's and the CAs' expiry times.
    pub fn soonest(self) -> Option<i64> {
        self.leaf.into_iter().chain(self.ca).min()
    }

    /// Classifies the earliest expiry at `now`, in seconds since the Unix epoch.
    pub fn standing(self, now: i64) -> ExpiryStage {
        self.soonest().map_or(ExpiryStage::Fine, |end| ExpiryStage::at(end, now))
    }
}

impl ExpiryStage {
    /// Classifies the time left from `now` until the expiry time `end`, both in seconds since the Unix epoch.
    pub fn at(end: i64, now: i64) -> Self {
        match end.saturating_sub(now) {
            left if left < 0 => Self::Expired,
            left if left <= 7 * DAY_S => Self::Week,
            left if left <= 30 * DAY_S => Self::Month,
            _ => Self::Fine,
        }
    }
}
