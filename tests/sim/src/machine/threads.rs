//! The threads of one process as coroutines. A thread runs until it waits for a condition variable or the disk, so
//! the storage writers run unchanged, and a process can be killed in the middle of an fsync.

#![allow(
    unsafe_code,
    reason = "a waiting thread finds its coroutine through a thread-local pointer"
)]

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::mem::ManuallyDrop;
use std::pin::pin;
use std::task::{Poll, Waker};
use std::time::Duration;

use corosensei::{Coroutine, CoroutineResult, Yielder};
use host::simulation::EventId;
use tokio::time::{Instant, sleep_until};

/// How often a thread looks whether its disk still hangs.
const HANG_POLL: Duration = Duration::from_millis(100);

thread_local! {
    /// The coroutine that is running; null while the tasks of a process run.
    static RUNNING: Cell<*const Yielder<(), Wait>> = const { Cell::new(std::ptr::null()) };
}

/// What a thread waits for.
#[derive(Clone, Copy)]
enum Wait {
    Nothing,
    Event(EventId, Option<Instant>),
    Delay(Instant),
    /// Unlike a delay, this wait is not cut short for a task that blocks.
    HungDisk(Instant),
}

impl Wait {
    fn deadline(self) -> Option<Instant> {
        match self {
            Self::Nothing => None,
            Self::Event(_, deadline) => deadline,
            Self::Delay(done) | Self::HungDisk(done) => Some(done),
        }
    }
}

struct Thread {
    /// Leaked when the process dies: a killed thread runs no destructors.
    coroutine: ManuallyDrop<Coroutine<(), Wait, ()>>,
    wait: Wait,
}

/// The threads of one process.
#[derive(Default)]
pub struct Threads {
    /// All threads but the running one.
    waiting: RefCell<Vec<Thread>>,
    /// Wakes [`Self::run_until`].
    scheduler: RefCell<Option<Waker>>,
    /// The event that a task blocks on, until it is notified.
    blocked_on: Cell<Option<EventId>>,
    is_dead: Cell<bool>,
}

impl Threads {
    pub fn spawn(&self, work: Box<dyn FnOnce() + Send>) {
        let coroutine = Coroutine::new(move |yielder: &Yielder<(), Wait>, ()| {
            RUNNING.set(yielder);
            work();
        });
        let thread = Thread { coroutine: ManuallyDrop::new(coroutine), wait: Wait::Nothing };
        self.waiting.borrow_mut().push(thread);
        self.wake_scheduler();
    }

    pub fn notify(&self, event: EventId) {
        if self.blocked_on.get() == Some(event) {
            self.blocked_on.set(None);
        }
        for thread in self.waiting.borrow_mut().iter_mut() {
            if matches!(thread.wait, Wait::Event(awaited, _) if awaited == event) {
                thread.wait = Wait::Nothing;
                self.wake_scheduler();
            }
        }
    }

    /// Waits for `event`. A task cannot be suspended here, so for a task the threads run without any time passing.
    /// If they all wait, `unblock` may remove the cause.
    ///
    /// # Panics
    /// If a task waits for an event that no thread will ever notify.
    pub fn wait(&self, event: EventId, deadline: Option<Instant>, unblock: impl Fn() -> bool) {
        if suspend(Wait::Event(event, deadline)) || self.is_dead.get() {
            return;
        }
        self.blocked_on.set(Some(event));
        while self.blocked_on.get().is_some() {
            let has_run = self.run_one(|wait| matches!(wait, Wait::Nothing | Wait::Delay(_)))
                || (unblock() && self.run_all_with_deadline());
            assert!(has_run, "deadlock: a task blocks on threads that all wait");
        }
        self.wake_scheduler();
    }

    /// Runs threads as they become due, until `end`.
    pub async fn run_until(&self, end: Instant) {
        let mut timer = pin!(sleep_until(end));
        poll_fn(|context| {
            self.scheduler.replace(Some(context.waker().clone()));
            loop {
                let now = Instant::now();
                let is_due = |wait: Wait| {
                    matches!(wait, Wait::Nothing) || wait.deadline().is_some_and(|at| at <= now)
                };
                while self.run_one(is_due) {}
                if now >= end {
                    return Poll::Ready(());
                }
                let next = self
                    .waiting
                    .borrow()
                    .iter()
                    .filter_map(|it| it.wait.deadline())
                    .fold(end, Ord::min);
                if timer.deadline() != next {
                    timer.as_mut().reset(next);
                }
                std::task::ready!(timer.as_mut().poll(context));
            }
        })
        .await;
    }

    /// Stops all threads where they are. Later waits return at once.
    pub fn kill(&self) {
        self.is_dead.set(true);
        self.waiting.take();
    }

    /// Ends the timed waits early. Returns whether there was one.
    fn run_all_with_deadline(&self) -> bool {
        let mut waiting = self.waiting.borrow_mut();
        let timed = waiting.iter_mut().filter(|thread| thread.wait.deadline().is_some());
        timed.map(|thread| thread.wait = Wait::Nothing).count() > 0
    }

    /// Runs the first thread that `is_due` until it waits again. Returns false if there is none.
    fn run_one(&self, is_due: impl Fn(Wait) -> bool) -> bool {
        let found = self.waiting.borrow().iter().position(|thread| is_due(thread.wait));
        let Some(at) = found else { return false };
        let mut thread = self.waiting.borrow_mut().remove(at);
        let outcome = thread.coroutine.resume(());
        RUNNING.set(std::ptr::null());
        match outcome {
            CoroutineResult::Yield(wait) => {
                self.waiting.borrow_mut().push(Thread { wait, ..thread })
            }
            CoroutineResult::Return(()) => drop(ManuallyDrop::into_inner(thread.coroutine)),
        }
        true
    }

    fn wake_scheduler(&self) {
        self.scheduler.borrow().iter().for_each(Waker::wake_by_ref);
    }
}

/// Lets the calling thread wait for its disk. A task that blocks on the disk loses no time.
pub fn wait_for_disk(latency: Duration) {
    delay(latency);
}

/// Suspends the calling thread for as long as `is_hung`. Returns at once if the caller is a task.
pub fn hang(is_hung: impl Fn() -> bool) {
    while is_hung() && suspend(Wait::HungDisk(Instant::now() + HANG_POLL)) {}
}

/// Suspends the calling thread for `duration`, or until a task blocks on the threads. Returns false at once if the
/// caller is a task.
pub fn delay(duration: Duration) -> bool {
    suspend(Wait::Delay(Instant::now() + duration))
}

/// Suspends the running coroutine. Returns false at once if the caller is a task.
fn suspend(wait: Wait) -> bool {
    let running = RUNNING.get();
    // SAFETY: the pointer is set only while its coroutine runs, and the yielder lives on that coroutine's stack.
    let Some(yielder) = (unsafe { running.as_ref() }) else { return false };
    yielder.suspend(wait);
    RUNNING.set(running);
    true
}
