//! Splits a gRPC body into its messages, within a process-wide memory budget for large responses.

use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use http::HeaderMap;
use http_body::Body;
use http_body_util::BodyExt;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;
use tonic::Code;
use transport::rpc::frame::PREFIX_BYTES;
use transport::rpc::read_message::announced;
use transport::rpc::status::Failure;

/// Bound on a request that the proxy decodes: two keys of the greatest length that a member accepts by
/// default.
pub const REQUEST_BYTES_MAX: usize = 4 << 20;

/// Bound on a response that the proxy decodes, and on all large ones together. A response exists twice
/// while it is encoded again.
const RESPONSE_BYTES_MAX: usize = 512 << 20;

/// A response above this size counts against [`BUDGET`]. Flow control already lets each stream hold as
/// much.
const LARGE_BYTES: usize = 1 << 20;

/// How long a large response waits for others to be sent.
const BUDGET_WAIT_MAX: Duration = Duration::from_secs(5);

/// One permit per byte.
static BUDGET: Semaphore = Semaphore::const_new(RESPONSE_BYTES_MAX);

/// Reads the messages of one body.
pub struct Messages<B> {
    body: B,
    buffer: BytesMut,
    bytes_max: usize,
    /// `None` for requests: a client could announce a length, send nothing and so block others.
    budget: Option<&'static Semaphore>,
    /// Covers the message that is arriving.
    arriving: Option<SemaphorePermit<'static>>,
    /// Covers the message that was returned last.
    returned: Option<SemaphorePermit<'static>>,
    /// Set once the body has ended with trailers.
    pub trailers: HeaderMap,
}

/// Bytes that count against the budget until their last clone is dropped.
struct BudgetedBytes {
    bytes: Bytes,
    _permit: SemaphorePermit<'static>,
}

impl AsRef<[u8]> for BudgetedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl<B: Body<Data: Buf> + Unpin> Messages<B> {
    /// Reads a client's requests, each up to `bytes_max` long.
    pub fn requests(body: B, bytes_max: usize) -> Self {
        let (buffer, arriving, returned, trailers) = Default::default();
        Self { body, buffer, bytes_max, budget: None, arriving, returned, trailers }
    }

    /// Reads a member's responses.
    pub fn responses(body: B) -> Self {
        Self { budget: Some(&BUDGET), ..Self::requests(body, RESPONSE_BYTES_MAX) }
    }

    /// The next message; `None` when the body has ended or broken off. Cancel safe.
    ///
    /// # Errors
    /// When the message is compressed or too long; `Unavailable` when the budget stays used up.
    pub async fn next(&mut self) -> Result<Option<Bytes>, Failure> {
        self.returned = None;
        loop {
            if let Some(length) = announced(&self.buffer, self.bytes_max)? {
                self.reserve(length).await?;
                if self.buffer.len() >= PREFIX_BYTES + length {
                    return Ok(Some(self.take(length)));
                }
            }
            if self.body.is_end_stream() {
                return Ok(None);
            }
            let Some(Ok(frame)) = self.body.frame().await else { return Ok(None) };
            match frame.into_data() {
                Ok(data) => self.buffer.put(data),
                Err(frame) => {
                    self.trailers = frame.into_trailers().unwrap_or_default();
                    return Ok(None);
                }
            }
        }
    }

    /// Moves the last message's share of the budget to `derived`, which was made from that message.
    pub fn charge(&mut self, derived: Bytes) -> Bytes {
        match self.returned.take() {
            Some(permit) => Bytes::from_owner(BudgetedBytes { bytes: derived, _permit: permit }),
            None => derived,
        }
    }

    async fn reserve(&mut self, length: usize) -> Result<(), Failure> {
        let is_due = length > LARGE_BYTES && self.arriving.is_none();
        if !is_due {
            return Ok(());
        }
        let Some(budget) = self.budget else { return Ok(()) };
        let permits = u32::try_from(length).expect("a prefix has 32 bits");
        let Ok(Ok(permit)) = timeout(BUDGET_WAIT_MAX, budget.acquire_many(permits)).await else {
            let text = format!(
                "grpc-proxy: no memory for a response of {length} bytes: other large responses \
                 wait for their clients; retry, or request fewer keys"
            );
            return Err(Failure::new(Code::Unavailable, text));
        };
        self.arriving = Some(permit);
        // With space for the start of the next message, so that the buffer does not double for it.
        self.buffer.reserve((length + LARGE_BYTES).saturating_sub(self.buffer.len()));
        Ok(())
    }

    fn take(&mut self, length: usize) -> Bytes {
        self.buffer.advance(PREFIX_BYTES);
        let message = self.buffer.split_to(length).freeze();
        if length > LARGE_BYTES {
            // Otherwise an idle stream would keep the large allocation.
            self.buffer = BytesMut::from(&self.buffer[..]);
        }
        self.returned = self.arriving.take();
        message
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::Full;
    use transport::rpc::frame::Frame;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_large_response_holds_the_budget_until_its_bytes_are_dropped() {
        static SMALL_BUDGET: Semaphore = Semaphore::const_new(3 * LARGE_BYTES);
        let response = |length| {
            let body = Full::new(Frame::message(vec![0; length].into()).into_bytes());
            Messages { budget: Some(&SMALL_BUDGET), ..Messages::responses(body) }
        };
        let mut first = response(2 * LARGE_BYTES);
        let message = first.next().await.expect("within the budget").expect("a message");
        let unsent = first.charge(message);
        drop(first);
        let refused = response(2 * LARGE_BYTES).next().await.expect_err("over the budget");
        assert_eq!(refused.code, Code::Unavailable);
        assert!(matches!(response(LARGE_BYTES).next().await, Ok(Some(_))));
        drop(unsent);
        assert!(matches!(response(2 * LARGE_BYTES).next().await, Ok(Some(_))));
    }
}
