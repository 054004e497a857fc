//! Decides which keys a requirer gets, and reserves them against later requests.

use super::Admission;
use super::error::AdmissionError;
use crate::features::access::users::UserOwnership;
use crate::model::auth::{AuthState, PrefixOwner};

/// Bounds the peer databag.
const PREFIX_BYTES_MAX: usize = 512;

/// Limit of [`AuthState::prefixes`] for one relation: twice its number of requests.
const PREFIXES_PER_RELATION_MAX: usize = 32;

const KUBERNETES: &str = "/registry/";

/// Where Kubernetes, Calico and flannel keep their keys. Applications on `db`, `client` and `proxy` name no prefix.
const KNOWN_PREFIXES: [&str; 3] = [KUBERNETES, "/calico/", "/coreos.com/"];

impl Admission<'_> {
    /// Reserves the requested prefix, and returns the prefix to grant: empty for all keys.
    pub(super) fn reserve(
        &self,
        state: &mut AuthState,
        wanted: PrefixOwner,
    ) -> Result<String, AdmissionError> {
        if self.policy.all_keys.contains(&wanted.app) {
            return self.reserve_with_all_keys(state, wanted).map(|()| String::new());
        }
        let prefix = wanted.prefix.clone();
        check_form(&prefix)?;
        let is_reserved = state.prefixes.contains(&wanted);
        let is_inherited = self.is_inherited(&wanted);
        if !is_reserved {
            self.check_unreserved_keys(&wanted, is_inherited)?;
        }
        for other in state.prefixes.iter().filter(|other| other.app != wanted.app) {
            // Only an application with all keys can have reserved a prefix around one that was there before.
            let predates_other = is_inherited && self.policy.all_keys.contains(&other.app);
            let was_first = is_reserved || predates_other;
            let contains_other = other.prefix.starts_with(&prefix);
            let intrudes_on_other = prefix.starts_with(&other.prefix) && !was_first;
            if contains_other || intrudes_on_other {
                return Err(AdmissionError::PrefixTaken { prefix });
            }
        }
        if self.overlaps_other_clients(&prefix) {
            return Err(AdmissionError::PrefixTaken { prefix });
        }
        self.record(state, wanted).map(|()| prefix)
    }

    /// Also applies to existing grants, because Kubernetes may be related after the requirer.
    pub(super) fn overlaps_other_clients(&self, prefix: &str) -> bool {
        self.has_other_clients && is_known(prefix)
    }

    /// The prefix of such an application says where it keeps its own keys. It may contain the prefixes of others.
    fn reserve_with_all_keys(
        &self,
        state: &mut AuthState,
        mut wanted: PrefixOwner,
    ) -> Result<(), AdmissionError> {
        if check_form(&wanted.prefix).is_err() {
            return Ok(());
        }
        // Kubernetes asks for `/`, which would leave no usual prefix to other applications.
        if wanted.prefix == "/" {
            KUBERNETES.clone_into(&mut wanted.prefix);
        }
        let is_exposed_by = |other: &PrefixOwner| {
            let is_inside_kubernetes =
                wanted.prefix == KUBERNETES && other.prefix.starts_with(KUBERNETES);
            !self.policy.all_keys.contains(&other.app)
                && (wanted.prefix.starts_with(&other.prefix) || is_inside_kubernetes)
        };
        if !state.prefixes.contains(&wanted) && state.prefixes.iter().any(is_exposed_by) {
            return Err(AdmissionError::PrefixExposed { prefix: wanted.prefix.clone() });
        }
        // A reservation outlasts the option, so none is made on keys that are another application's.
        let is_inside = |other: &PrefixOwner| {
            other.app != wanted.app && wanted.prefix.starts_with(&other.prefix)
        };
        if state.prefixes.iter().any(is_inside) {
            return Ok(());
        }
        self.record(state, wanted)
    }

    /// True if a user that the operator has assigned to the application has this prefix.
    fn is_inherited(&self, wanted: &PrefixOwner) -> bool {
        let mut roles = self.store.roles.iter();
        roles.any(|(user, prefixes)| {
            prefixes.contains(&wanted.prefix) && self.may_adopt(&wanted.app, user)
        })
    }

    /// Protects keys whose application has reserved nothing: it is not related yet, or has all keys and no prefix.
    fn check_unreserved_keys(
        &self,
        wanted: &PrefixOwner,
        is_inherited: bool,
    ) -> Result<(), AdmissionError> {
        let prefix = wanted.prefix.as_str();
        for (user, prefixes) in &self.store.roles {
            let is_overlapping = prefixes.iter().any(|held| overlaps(held, prefix));
            if is_overlapping && self.store.is_adoptable(user) && !self.may_adopt(&wanted.app, user)
            {
                return Err(AdmissionError::PrefixOfExistingUser { prefix: prefix.to_owned() });
            }
        }
        if is_known(prefix) && !is_inherited && !self.policy.all_keys.is_empty() {
            return Err(AdmissionError::WellKnownPrefix { prefix: prefix.to_owned() });
        }
        Ok(())
    }

    fn record(&self, state: &mut AuthState, wanted: PrefixOwner) -> Result<(), AdmissionError> {
        if state.prefixes.contains(&wanted) {
            return Ok(());
        }
        if self.policy.problem.is_some() {
            return Err(AdmissionError::InvalidPolicy);
        }
        let own = state.prefixes.iter().filter(|one| one.relation == wanted.relation).count();
        if own >= PREFIXES_PER_RELATION_MAX {
            return Err(AdmissionError::TooManyPrefixes { count_max: PREFIXES_PER_RELATION_MAX });
        }
        state.prefixes.insert(wanted);
        Ok(())
    }
}

fn check_form(prefix: &str) -> Result<(), AdmissionError> {
    if prefix.is_empty() {
        return Err(AdmissionError::MissingPrefix);
    }
    // The members' own keys begin with a zero byte.
    if prefix.len() > PREFIX_BYTES_MAX || prefix.contains(char::is_control) {
        return Err(AdmissionError::InvalidPrefix { bytes_max: PREFIX_BYTES_MAX });
    }
    Ok(())
}

fn is_known(prefix: &str) -> bool {
    KNOWN_PREFIXES.iter().any(|known| overlaps(known, prefix))
}

fn overlaps(one: &str, other: &str) -> bool {
    one.starts_with(other) || other.starts_with(one)
}
