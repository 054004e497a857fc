//! Which release the unit runs: the one bundled with the charm, a resource or a download.

mod archive;
pub(crate) mod charm_revision;
mod deadline;
mod decide;
pub(crate) mod error;
mod execute;
mod read;
pub mod refresh;
pub mod rollback;

pub(crate) use deadline::due_s;
pub(crate) use execute::execute;
pub(crate) use read::read;
