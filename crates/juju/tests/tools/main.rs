//! Tests of the hook tools' command lines and output formats, and of running programs.

#[cfg(test)]
mod answers;
#[cfg(test)]
mod arguments;
#[cfg(test)]
mod databag;
#[cfg(test)]
mod failures;
#[cfg(test)]
mod fake;
