//! Sets the unit's status.

use std::fmt;

use juju::{Level, Scope, Status};

use super::unit::Unit;
use crate::model::status::StatusWidth;

impl Unit {
    /// Sets the unit's status at once. `text` comes from [`crate::model::status`]. A text that has to be
    /// shortened is logged in full.
    pub(crate) fn set_status(&self, status: Status, text: impl fmt::Display) -> juju::Result<()> {
        let text = text.to_string();
        let message = StatusWidth::of_unit(&self.environment.unit).fit(&text);
        if message != text {
            self.log(Level::Info, &format!("full status: {text}"));
        }
        self.tools.status_set(Scope::Unit, status, &message)
    }
}
