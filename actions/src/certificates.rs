//! `renew-certificates`.

use hooks::model::credentials::{CredentialStore, Issuer, MEMBER};
use hooks::{Error, Unit};
use juju::Parameters;

use crate::confirmation::Confirmation;
use crate::outcome::{Failure, Outcome, results};

/// Requests new certificates for this unit. With `authority`, shows the plan for replacing the application's
/// built-in CA, and carries it out with the plan's token in `confirm`.
///
/// # Errors
///
/// When TLS is off, this unit cannot replace the CA, or the replacement is not confirmed.
pub(crate) fn renew_certificates(unit: &Unit, parameters: &Parameters) -> Outcome {
    let path = unit.paths.credential_store();
    let read = || CredentialStore::read(&path).map_err(Error::from);
    let before = read()?;
    let is_new_authority_asked = parameters.bool("authority")?.unwrap_or(false);
    if let Some(line) = refusal(unit, &before, is_new_authority_asked)? {
        return Err(Failure::new(line));
    }
    if is_new_authority_asked {
        check_confirmed(unit, &before, parameters.string("confirm")?)?;
    }
    let asked =
        CredentialStore { is_renewal_asked: true, is_new_authority_asked, ..before.clone() };
    asked.write(&path).map_err(Error::from)?;
    hooks::reconcile(unit)?;
    let after = read()?;
    let is_pending = after.active(MEMBER) == before.active(MEMBER)
        || after.for_clients().active(MEMBER) == before.for_clients().active(MEMBER);
    let (state, output) = if is_pending {
        (
            "requested",
            "new certificates requested; the unit will use them as soon as they are issued",
        )
    } else {
        ("renewed", "this unit uses its new certificates")
    };
    Ok(results([("output", output.to_owned()), ("state", state.to_owned())]))
}

/// A new CA locks out the clients that do not follow it, and the old CA's key is deleted.
fn check_confirmed(
    unit: &Unit,
    store: &CredentialStore,
    confirm: Option<&str>,
) -> Result<(), Failure> {
    let facts = hooks::observe(unit)?;
    let cluster_id = facts.peer.as_ref().and_then(|peer| peer.current_cluster_id());
    let subject = format!("replace {:?} of {cluster_id:?}", store.trust);
    let confirmation = Confirmation { subject, suffix: "" };
    let Err(unconfirmed) = confirmation.check(confirm, facts.now_s) else { return Ok(()) };
    let (app, token) = (facts.unit.app(), confirmation.token(facts.now_s));
    let command =
        format!("juju run {app}/leader renew-certificates authority=true confirm={token}");
    let output = format!(
        "a new CA replaces that of application {app}, and all units and related applications get new certificates\n\
         after tls-grace, clients that have not loaded the new CA are locked out\n\
         the archives of package-client-credentials stop working: run that action again"
    );
    let results = results([("output", output), ("confirm", token)]);
    Err(Failure { message: unconfirmed.message(&command), results })
}

fn refusal(
    unit: &Unit,
    store: &CredentialStore,
    has_new_authority: bool,
) -> Result<Option<String>, Error> {
    let request = store.credentials.get(MEMBER).and_then(|member| member.request.as_ref());
    let Some(request) = request else {
        let line = "this unit has no certificates: set option tls, or relate endpoint certificates";
        return Ok(Some(line.to_owned()));
    };
    if !has_new_authority {
        return Ok(None);
    }
    if request.issuer == Issuer::Provider {
        let line = "the CA belongs to the application related at endpoint certificates: renew the CA there";
        return Ok(Some(line.to_owned()));
    }
    if !unit.tools.is_leader()? {
        let app = unit.environment.unit.app();
        let line = format!(
            "only the Juju leader can replace the CA: juju run {app}/leader renew-certificates authority=true"
        );
        return Ok(Some(line));
    }
    Ok(None)
}
