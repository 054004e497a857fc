//! Request routing for gRPC, the JSON gateway, the v2 API, plain HTTP and requests from other members.
//!
//! Unary calls do not go through the gRPC library: a request is one frame in, one frame out, and
//! the library's boxing and layers cost more than the call (docs of [`grpc`]).

mod counted_stream;
mod dispatch;
pub mod forwarded;
pub mod grpc;
pub mod http;
pub mod json;
mod leader_loss;
mod older_clients;
pub mod peer;
mod shedding;
mod slow_log;
pub mod unary_call;
pub mod v2;

pub use self::dispatch::Routes;
