//! Why a member does not start or recover.

mod fault;
mod recover;
mod start;

pub use fault::StartFault;
pub use recover::RecoverError;
pub use start::StartError;
