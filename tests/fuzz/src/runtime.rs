//! Runs a future in simulated time, so that timeouts cost nothing.

/// Runs `future` on a new runtime without I/O, and then drops the tasks that it has spawned.
pub fn block_on<F: Future>(future: F) -> F::Output {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    builder.enable_time().start_paused(true).build().expect("a runtime").block_on(future)
}
