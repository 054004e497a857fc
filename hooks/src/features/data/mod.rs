//! Where the member's data is, and whose it is. Data is archived, but never moved to another disk or deleted.

mod decide;
mod execute;
mod read;

pub(crate) use decide::decide;
pub(crate) use execute::execute;
pub(crate) use read::read;
