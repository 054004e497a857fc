//! The parts of a gRPC call: method, frames, status and caller. Independent of the service that handles it.

pub mod caller;
pub mod frame;
pub mod metadata;
pub mod method;
pub mod read_message;
pub mod request_body;
pub mod response_body;
pub mod status;
pub mod upload;
