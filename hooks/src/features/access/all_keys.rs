//! Gives [`ALL_KEYS_ROLE`] its permission. The admin socket of every release grants only prefixes that are not empty, so
//! this one change goes through the client port.

use std::process::Command;
use std::time::Duration;

use super::read::Context;
use super::users::ALL_KEYS_ROLE;
use crate::machine::files::{self, PRIVATE_MODE};
use crate::machine::unit::Unit;
use crate::model::auth::BACKUP_USER;
use crate::model::credentials::RedactedString;
use crate::model::error::Error;

/// Timeout of the login and the request together.
const GRANT_MAX: Duration = Duration::from_secs(30);

/// `password` is that of [`BACKUP_USER`].
pub(super) fn permit(
    unit: &Unit,
    context: &Context<'_>,
    password: &RedactedString,
) -> Result<(), Error> {
    let paths = &unit.paths;
    let authorities = paths.charm_state().join("client-ca.crt");
    files::write(&authorities, &context.tls.store.for_clients().trust.concat(), PRIVATE_MODE)?;
    let members = context.member.iter().flat_map(|agent| &agent.members);
    let voters = members.filter(|member| !member.is_learner);
    let urls: Vec<_> = voters.flat_map(|voter| voter.client_urls.clone()).collect();
    let mut command = Command::new(paths.bundled_quoratectl());
    command.args(["role", "grant-permission", "--prefix", ALL_KEYS_ROLE, "readwrite", ""]);
    command.env_clear().env("ETCDCTL_ENDPOINTS", urls.join(",")).env("ETCDCTL_CACERT", authorities);
    command.env("ETCDCTL_CERT", paths.server_pem()).env("ETCDCTL_KEY", paths.server_pem());
    command.env("ETCDCTL_USER", format!("{BACKUP_USER}:{}", password.0));
    unit.host.checked(command, GRANT_MAX)?;
    Ok(())
}
