//! Tests of the hook tool API against fake tools, which are real processes that record their calls.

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
