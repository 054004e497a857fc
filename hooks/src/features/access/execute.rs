//! Changes the store's users, saves passwords, answers requirers and publishes the state.

use std::collections::BTreeMap;

use juju::{Level, Scope, SecretContent, SecretOptions, SecretRef, Status};

use super::decide::{Decision, Step};
use super::etcd_client::responses::{self, Connection};
use super::etcd_client::secrets::{GrantLog, Sharer};
use super::read::Context;
use super::users::Change;
use super::{AuthOutcome, all_keys, endpoints};
use crate::machine::files::{self, PRIVATE_MODE};
use crate::machine::relations::write_entries;
use crate::machine::secrets::PASSWORDS_LABEL;
use crate::machine::unit::Unit;
use crate::model::auth::{AUTH_KEY, AuthState, BACKUP_USER, Passwords, ROOT};
use crate::model::databag::{ETCD_CLIENT, Entries};
use crate::model::error::Error;
use crate::model::status::AccessText;

/// Changes per request. With the longest prefixes they stay below the admin socket's limit of 64 KiB.
const CHANGES_MAX: usize = 32;

/// Executes the steps in order.
pub(super) fn execute(
    unit: &Unit,
    context: &Context<'_>,
    decision: Decision,
    grants: &mut GrantLog,
) -> Result<AuthOutcome, Error> {
    let Context { peer, found, .. } = context;
    let before = AuthState::read(&peer.app);
    let (mut state, mut status) = (before.clone(), decision.status);
    let mut must_retry = matches!(found.store, Some(Err(_)));
    for step in decision.steps {
        match (step, &mut state) {
            (Step::Publish(next), state) => *state = next,
            (Step::SavePasswords(passwords), _) => {
                save_passwords(unit, &passwords, found.passwords.is_some())?
            }
            (Step::ChangeUsers(changes), _) => match change_users(unit, &changes) {
                Err(Error::Agent(error)) => {
                    let kind = if error.is_transient() { Status::Waiting } else { Status::Blocked };
                    let text = AccessText::UpdateFailed { error: &error.to_string() };
                    status = Some((kind, text.to_string()));
                    must_retry = error.is_transient();
                    break;
                }
                result => result?,
            },
            (Step::GrantAllKeys(password, changes), _) => {
                let permitted = all_keys::permit(unit, context, &password);
                match permitted.and_then(|()| change_users(unit, &changes)) {
                    Err(error @ (Error::Command(_) | Error::Agent(_))) => {
                        let text = AccessText::AllKeysNotGranted { error: &error.to_string() };
                        status = Some((Status::Waiting, text.to_string()));
                        must_retry = true;
                    }
                    result => result?,
                }
            }
            (Step::Warn(line), _) => unit.log(Level::Warning, line),
            (Step::Respond(refusals), Some(state)) => {
                let Some(member) = context.member else { continue };
                let member = endpoints::in_space(context.facts, context.tls, member, ETCD_CLIENT);
                let authorities = context.tls.store.for_clients().trust.concat();
                let sharer = Sharer::new(unit, &mut state.secrets, grants, &found.relations)?;
                responses::respond(
                    sharer,
                    &found.requirers,
                    &state.grants,
                    &refusals,
                    &Connection::new(&member, &authorities),
                )?;
            }
            (Step::Withdraw, Some(state)) => responses::withdraw(
                Sharer::new(unit, &mut state.secrets, grants, &found.relations)?,
                &found.relations,
            )?,
            (Step::Respond(_) | Step::Withdraw, None) => {}
        }
    }
    let is_changed = state != before;
    if is_changed {
        let entries =
            Entries::from([(AUTH_KEY, state.as_ref().map(AuthState::text).unwrap_or_default())]);
        write_entries(unit, &peer.id, Scope::App, &peer.app, &entries)?;
    }
    Ok(AuthOutcome { status, is_changed, must_retry })
}

/// Applies the changes in order. They pass through a root-only file, because they hold passwords.
fn change_users(unit: &Unit, changes: &[Change]) -> Result<(), Error> {
    let file = unit.paths.charm_state().join("auth-changes.json");
    for chunk in changes.chunks(CHANGES_MAX) {
        let text = serde_json::to_string(chunk).expect("changes always serialize to JSON");
        files::write(&file, &text, PRIVATE_MODE)?;
        let result = unit.agent().change_auth(&file);
        files::remove(&file)?;
        result?;
    }
    for change in changes {
        match change {
            Change::Enable => unit.log(Level::Info, "enabled authentication"),
            Change::Disable => unit.log(Level::Info, "disabled authentication"),
            _ => {}
        }
    }
    Ok(())
}

fn save_passwords(unit: &Unit, passwords: &Passwords, exists: bool) -> Result<(), Error> {
    let mut values = BTreeMap::from([(BACKUP_USER.to_owned(), passwords.backup.0.clone())]);
    values.extend(passwords.root.iter().map(|root| (ROOT.to_owned(), root.0.clone())));
    let (content, options) = (SecretContent::new(values)?, SecretOptions::owned_by(Scope::App));
    let (tools, label) = (&unit.tools, PASSWORDS_LABEL.to_owned());
    let id = if exists {
        let id = tools.secret_info_get(&SecretRef::Label(label))?.id;
        tools.secret_set(&id, &content, &options).map(|()| id)?
    } else {
        tools.secret_add(&content, &SecretOptions { label: Some(label), ..options })?
    };
    unit.log(Level::Info, &format!("generated passwords: juju show-secret --reveal {id}"));
    Ok(())
}
