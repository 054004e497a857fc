//! Threads and the means to wait for them. The simulator switches between threads only where one waits, so a thread
//! must not hold a lock that another needs across a wait or an fsync.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use crate::Instant;
use crate::simulation::{self, EventId};

/// A condition variable. Waits may end early, so the caller checks its condition again.
#[derive(Debug, Default)]
pub struct Condvar(parking_lot::Condvar);

impl Condvar {
    /// Releases the lock until a notification.
    pub fn wait<T>(&self, guard: &mut MutexGuard<'_, T>) {
        match simulation::current() {
            Some(host) => MutexGuard::unlocked(guard, || host.wait(self.id(), None)),
            None => self.0.wait(guard),
        }
    }

    /// As [`Self::wait`], until `deadline` at most. Returns whether the deadline has passed.
    pub fn wait_until<T>(&self, guard: &mut MutexGuard<'_, T>, deadline: Instant) -> bool {
        let Some(host) = simulation::current() else {
            return self.0.wait_until(guard, deadline.into_std()).timed_out();
        };
        MutexGuard::unlocked(guard, || host.wait(self.id(), Some(deadline)));
        Instant::now() >= deadline
    }

    /// Wakes at least one waiting thread.
    pub fn notify_one(&self) {
        match simulation::current() {
            Some(host) => host.notify(self.id()),
            None => _ = self.0.notify_one(),
        }
    }

    /// Wakes all waiting threads.
    pub fn notify_all(&self) {
        match simulation::current() {
            Some(host) => host.notify(self.id()),
            None => _ = self.0.notify_all(),
        }
    }

    fn id(&self) -> EventId {
        EventId(std::ptr::from_ref(self).addr())
    }
}

/// Creates a channel for one value, whose receiver blocks.
pub fn oneshot<T>() -> (Sender<T>, Receiver<T>) {
    let slot = Arc::new(Slot { state: Mutex::new((None, false)), changed: Condvar::default() });
    (Sender(slot.clone()), Receiver(slot))
}

struct Slot<T> {
    /// The value, and whether the sender is gone.
    state: Mutex<(Option<T>, bool)>,
    changed: Condvar,
}

/// The sending half of [`oneshot`].
pub struct Sender<T>(Arc<Slot<T>>);

impl<T> Sender<T> {
    /// Stores the value, whether or not the receiver still waits.
    pub fn send(self, value: T) {
        self.0.state.lock().0 = Some(value);
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        self.0.state.lock().1 = true;
        self.0.changed.notify_all();
    }
}

/// The receiving half of [`oneshot`].
pub struct Receiver<T>(Arc<Slot<T>>);

impl<T> Receiver<T> {
    /// Waits for the value; `None` if the sender was dropped without one.
    pub fn wait(self) -> Option<T> {
        let mut state = self.0.state.lock();
        while !state.1 {
            self.0.changed.wait(&mut state);
        }
        state.0.take()
    }

    /// As [`Self::wait`], for at most `limit`.
    ///
    /// # Errors
    /// `TimedOut` after `limit`.
    pub fn wait_for(self, limit: Duration) -> io::Result<Option<T>> {
        let (mut state, deadline) = (self.0.state.lock(), Instant::now() + limit);
        while !state.1 {
            if self.0.changed.wait_until(&mut state, deadline) && !state.1 {
                return Err(io::ErrorKind::TimedOut.into());
            }
        }
        Ok(state.0.take())
    }
}

/// Starts a thread. `name` shows in profiles and panic messages.
///
/// # Errors
/// If the operating system cannot start it.
pub fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle> {
    let Some(host) = simulation::current() else {
        let thread = std::thread::Builder::new().name(name.to_owned()).spawn(work)?;
        return Ok(JoinHandle(Thread::Real(thread)));
    };
    let (sender, ended) = oneshot();
    host.spawn_thread(Box::new(move || {
        work();
        sender.send(());
    }));
    Ok(JoinHandle(Thread::Simulated(ended)))
}

/// A thread that [`spawn`] has started.
pub struct JoinHandle(Thread);

enum Thread {
    Real(std::thread::JoinHandle<()>),
    Simulated(Receiver<()>),
}

impl JoinHandle {
    /// Whether the thread has ended.
    pub fn is_finished(&self) -> bool {
        match &self.0 {
            Thread::Real(thread) => thread.is_finished(),
            Thread::Simulated(ended) => ended.0.state.lock().1,
        }
    }

    /// Waits until the thread ends. Returns at once on that real thread itself, where a callback may drop the thread's
    /// owner. A panic of the thread has been reported by the panic hook.
    pub fn join(self) {
        match self.0 {
            Thread::Real(thread) if thread.thread().id() == std::thread::current().id() => {}
            Thread::Real(thread) => drop(thread.join()),
            // The host returns from the wait when the thread has ended, or can never end.
            Thread::Simulated(ended) => {
                let mut state = ended.0.state.lock();
                if !state.1 {
                    ended.0.changed.wait(&mut state);
                }
            }
        }
    }
}

/// Blocks the calling thread for `duration`. Takes no time in the simulator.
pub fn sleep(duration: Duration) {
    if !simulation::is_active() {
        std::thread::sleep(duration);
    }
}

/// Sets the nice value of the calling thread. Without permission it keeps its priority.
pub fn set_nice(nice: i32) {
    if !simulation::is_active() {
        let _ = rustix::process::setpriority_process(None, nice);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receiver_gets_the_value_or_learns_that_none_will_come() {
        let (sender, receiver) = oneshot();
        let thread = spawn("sender", move || sender.send(7)).unwrap();
        assert_eq!(receiver.wait(), Some(7));
        thread.join();

        let (sender, receiver) = oneshot::<u8>();
        drop(sender);
        assert_eq!(receiver.wait_for(Duration::from_secs(60)).unwrap(), None);

        let (_sender, receiver) = oneshot::<u8>();
        assert_eq!(receiver.wait_for(Duration::ZERO).unwrap_err().kind(), io::ErrorKind::TimedOut);
    }

    #[test]
    fn thread_may_join_itself() {
        let ((give, given), (finish, finished)) = (oneshot::<JoinHandle>(), oneshot());
        let work = move || {
            given.wait().expect("its own handle").join();
            finish.send(());
        };
        give.send(spawn("joiner", work).unwrap());
        assert_eq!(finished.wait(), Some(()));
    }
}
