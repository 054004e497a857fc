//! The command line: configuration files, arguments, and the error messages for mistakes.

mod bitnami;
mod check;
mod files;
mod open_files;
mod peers;
mod place;
mod words;

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    bitnami::add(suite);
    check::add(suite);
    files::add(suite);
    open_files::add(suite);
    peers::add(suite);
    words::add(suite);
}
