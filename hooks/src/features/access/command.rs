//! The command `quoratectl` on the unit's machine, with which `juju exec` reaches the store as the operator.

use crate::machine::files::{self, PRIVATE_MODE, PROGRAM_MODE};
use crate::machine::unit::Unit;
use crate::model::credentials::OPERATOR;
use crate::model::error::FileError;
use crate::model::paths::COMMAND_HEADER;
use crate::model::security::TlsState;
use crate::model::settings::{Settings, Variables, environment_file};

/// The script that all units of a machine share; `@NAMES@` are filled in.
const SCRIPT: &str = include_str!("quoratectl.sh.in");

/// Writes this unit's endpoint and credentials, and the script unless another program has its name.
pub(crate) fn install(unit: &Unit, settings: &Settings, tls: &TlsState) -> Result<(), FileError> {
    let (paths, store) = (&unit.paths, tls.store.for_clients());
    let mut variables = Variables::from([
        ("QUORATECTL".to_owned(), paths.bundled_quoratectl().display().to_string()),
        ("ETCDCTL_ENDPOINTS".to_owned(), settings.client_url.clone()),
    ]);
    if settings.phase.scheme() == "https"
        && let Some(operator) = store.active(OPERATOR)
    {
        let (authorities, identity) = (paths.operator_trust_pem(), paths.operator_pem());
        files::write(&authorities, &store.trust.concat(), PRIVATE_MODE)?;
        files::write(&identity, &(operator.chain() + &operator.key.0), PRIVATE_MODE)?;
        for (name, path) in [
            ("ETCDCTL_CACERT", &authorities),
            ("ETCDCTL_CERT", &identity),
            ("ETCDCTL_KEY", &identity),
        ] {
            variables.insert(name.to_owned(), path.display().to_string());
        }
    }
    let text = environment_file("Settings of the command quoratectl.", &variables);
    files::write(&paths.command_env(), &text, PRIVATE_MODE)?;

    let command = paths.command();
    if !command.exists() || files::starts_with(&command, COMMAND_HEADER) {
        let directory = paths.settings_of_all().display().to_string();
        let script = SCRIPT.replace("@HEADER@", COMMAND_HEADER).replace("@SETTINGS@", &directory);
        // The store works without the command, and its directory may be read-only.
        unit.tolerate(files::write(&command, &script, PROGRAM_MODE));
    }
    Ok(())
}
