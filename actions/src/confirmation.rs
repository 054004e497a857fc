//! Parameter `confirm` of the actions that cannot be undone.
//!
//! Juju queues an action for a dead unit without limit, and an action cannot see when it was queued. So such an action
//! first shows its plan with a token, which holds the time of the plan and a digest of what the plan is about. The token
//! is not a secret, and nothing is stored, so one unit can make the plan for another.

use hooks::model::pem::fingerprint;

/// How long a token is valid.
const VALID_S: u64 = 15 * 60;

/// Hex digits of the digest in a token.
const DIGEST_DIGITS: usize = 12;

/// Starts every token, because Juju would read digits as a number.
const PREFIX: &str = "plan-";

/// What an operator confirms.
pub(crate) struct Confirmation {
    /// The action, the present cluster, and whatever else must not change between the plan and the action.
    pub subject: String,
    /// Ends the token, for a statement that the operator makes by typing it. May be empty.
    pub suffix: &'static str,
}

/// Why an action only shows its plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unconfirmed {
    NoToken,
    Expired,
    OtherPlan,
}

impl Confirmation {
    /// The token for a plan that is shown at Unix time `shown_s`.
    pub fn token(&self, shown_s: u64) -> String {
        let digest = fingerprint(&format!("{shown_s}:{}", self.subject));
        format!("{PREFIX}{shown_s}-{}{}", &digest[..DIGEST_DIGITS], self.suffix)
    }

    /// Checks parameter `confirm` of an action that began at Unix time `now_s`.
    pub fn check(&self, confirm: Option<&str>, now_s: u64) -> Result<(), Unconfirmed> {
        let Some(given) = confirm.map(str::trim) else { return Err(Unconfirmed::NoToken) };
        let time = given.strip_prefix(PREFIX).and_then(|rest| rest.split('-').next());
        let Some(Ok(shown_s)) = time.map(str::parse::<u64>) else {
            return Err(Unconfirmed::OtherPlan);
        };
        // In both directions, because the clocks of two units differ.
        if now_s.abs_diff(shown_s) > VALID_S {
            return Err(Unconfirmed::Expired);
        }
        if given != self.token(shown_s) {
            return Err(Unconfirmed::OtherPlan);
        }
        Ok(())
    }
}

impl Unconfirmed {
    /// The message of the action that has shown its plan. `command` carries the plan out.
    pub fn message(self, command: &str) -> String {
        let cause = match self {
            Self::NoToken => "",
            Self::Expired => "parameter confirm has expired; ",
            Self::OtherPlan => "parameter confirm does not match the present plan; ",
        };
        let minutes = VALID_S / 60;
        format!(
            "nothing was changed: {cause}review the plan, and within {minutes} minutes run {command}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_confirms_only_its_own_plan_until_it_expires() {
        let plan = |subject: &str| Confirmation { subject: subject.to_owned(), suffix: "" };
        let token = plan("restore a").token(5000);
        let check = |subject, token: &str, now_s| plan(subject).check(Some(token), now_s);
        assert_eq!(check("restore a", &format!(" {token}\r\n"), 5000 + VALID_S), Ok(()));
        assert_eq!(check("restore a", &token, 4990), Ok(()));
        assert_eq!(check("restore a", &token, 5001 + VALID_S), Err(Unconfirmed::Expired));
        assert_eq!(check("restore a", &token, 0), Err(Unconfirmed::Expired));
        assert_eq!(check("restore b", &token, 5000), Err(Unconfirmed::OtherPlan));
        for edited in ["", "yes", "plan-", &token.replacen("5000", "9000", 1)] {
            assert_eq!(check("restore a", edited, 9000), Err(Unconfirmed::OtherPlan), "{edited}");
        }
        assert_eq!(plan("restore a").check(None, 5000), Err(Unconfirmed::NoToken));
    }
}
