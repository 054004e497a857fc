//! Phrases in a member's messages that other programs search for. The reader and the writer may be of different
//! releases, so the wording must never change.

/// Starts each entry of a gRPC status's `errors` that is not one of etcd's. `quoratectl status` shows the rest of the
/// entry as advice.
pub const OPERATOR_NEEDED: &str = "operator needed: ";

/// Starts the warning about an unknown key in the configuration file. `quoratectl cluster` rejects settings for which
/// `quorate check` prints this warning.
pub const UNRECOGNIZED_KEY: &str = "unrecognized key";

/// Precedes the name of the variable whose value `quorate check` rejects, as in `environment variable NAME: reason`.
/// The charm replaces the phrase and the name with the charm option to change.
pub const ENVIRONMENT_VARIABLE: &str = "environment variable";

/// Starts the error of `quorate check` when the disk lacks the space to convert the database. The charm gives its own
/// remedy.
pub const CANNOT_CONVERT: &str = "cannot convert the database";
