//! Sets the unit's status.

use std::fmt;

use juju::{Scope, Status};

use super::unit::Unit;

impl Unit {
    /// Sets the unit's status at once. `text` comes from [`crate::model::status`].
    pub(crate) fn set_status(&self, status: Status, text: impl fmt::Display) -> juju::Result<()> {
        self.tools.status_set(Scope::Unit, status, &text.to_string())
    }
}
