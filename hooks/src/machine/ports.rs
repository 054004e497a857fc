//! Opens a port through Juju.

use super::unit::Unit;

/// Why `open-port` failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OpenPortError {
    /// Another unit on this machine has opened the port.
    #[error(transparent)]
    Conflict(juju::Error),
    #[error(transparent)]
    Tool(juju::Error),
}

/// Runs `open-port`, which reports a conflict only in the text of its error.
pub(crate) fn open(unit: &Unit, port: u16) -> Result<(), OpenPortError> {
    unit.tools.open_port(port).map_err(|error| {
        if matches!(&error, juju::Error::Failed { stderr, .. } if stderr.contains("conflicts with"))
        {
            return OpenPortError::Conflict(error);
        }
        OpenPortError::Tool(error)
    })
}
