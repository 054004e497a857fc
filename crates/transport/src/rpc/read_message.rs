//! Reads the one message of a unary call off the request body.

use std::pin::Pin;
use std::time::Duration;

use bytes::{Buf, Bytes};
use http_body::Body;
use tokio::time::timeout;
use tonic::Code;

use super::frame::PREFIX_BYTES;
use super::status::Failure;

/// How long the rest of a request may take to arrive once its first bytes did; a client that stops
/// in the middle of a frame holds nothing longer than this.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(30);

/// The buffer of a message that arrives in parts is at most this many times the bytes received, so an announced length
/// alone reserves nothing. Each growth copies the buffer, hence the large steps.
const RESERVE_FACTOR_MAX: usize = 8;

/// Reads one length-prefixed message.
///
/// The usual message arrives in one piece and is returned without a copy.
///
/// # Errors
/// `ResourceExhausted` above `bytes_max` with grpc-go's text, `Unimplemented` for a compressed message, `Internal` for
/// a truncated one, `DeadlineExceeded` when it does not arrive.
pub async fn read<B>(body: &mut B, bytes_max: usize) -> Result<Bytes, Failure>
where
    B: Body<Data = Bytes> + Unpin,
{
    begin(body, bytes_max).await?.finish(body).await
}

/// Reads a message up to the end of its prefix, so that the caller can find memory for the rest.
///
/// # Errors
/// See [`read`].
pub async fn begin<B>(body: &mut B, bytes_max: usize) -> Result<Beginning, Failure>
where
    B: Body<Data = Bytes> + Unpin,
{
    let prefix = async {
        let mut first = next_data(body).await?.ok_or_else(truncated)?;
        loop {
            if let Some(message_bytes) = announced(&first, bytes_max)? {
                return Ok(Beginning { first, message_bytes });
            }
            let next = next_data(body).await?.ok_or_else(truncated)?;
            first = [first, next].concat().into();
        }
    };
    timeout(ARRIVAL_TIMEOUT, prefix).await.unwrap_or_else(|_| Err(late()))
}

/// The first bytes of a message, with the whole prefix.
#[derive(Debug)]
pub struct Beginning {
    first: Bytes,
    message_bytes: usize,
}

impl Beginning {
    /// The length that the prefix announces.
    pub fn message_bytes(&self) -> usize {
        self.message_bytes
    }

    /// Reads the rest of the message from the same body.
    ///
    /// # Errors
    /// See [`read`].
    pub async fn finish<B>(self, body: &mut B) -> Result<Bytes, Failure>
    where
        B: Body<Data = Bytes> + Unpin,
    {
        let whole = read_whole(self.first, body, self.message_bytes);
        timeout(ARRIVAL_TIMEOUT, whole).await.unwrap_or_else(|_| Err(late()))
    }
}

async fn read_whole<B>(first: Bytes, body: &mut B, bytes_max: usize) -> Result<Bytes, Failure>
where
    B: Body<Data = Bytes> + Unpin,
{
    let message = match split(first, bytes_max)? {
        Split::Whole(message) => message,
        Split::Part(part) => read_rest(part, body, bytes_max).await?,
    };
    drain(body).await?;
    Ok(message)
}

/// Reads to the end of the request, which has usually arrived already. Dropping the body earlier would reset the stream
/// before the response is sent.
async fn drain<B>(body: &mut B) -> Result<(), Failure>
where
    B: Body<Data = Bytes> + Unpin,
{
    if body.is_end_stream() {
        return Ok(());
    }
    match next_data(body).await? {
        None => Ok(()),
        Some(_) => Err(Failure::new(Code::Internal, "grpc: more than one message in a unary call")),
    }
}

async fn read_rest<B>(part: Bytes, body: &mut B, bytes_max: usize) -> Result<Bytes, Failure>
where
    B: Body<Data = Bytes> + Unpin,
{
    let mut buffer = Vec::new();
    append(&mut buffer, &part, bytes_max)?;
    loop {
        let Some(data) = next_data(body).await? else {
            return Err(truncated());
        };
        append(&mut buffer, &data, bytes_max)?;
        if let Some(length) = announced(&buffer, bytes_max)?
            && buffer.len() >= PREFIX_BYTES + length
        {
            return Ok(Bytes::from(buffer).slice(PREFIX_BYTES..PREFIX_BYTES + length));
        }
    }
}

/// Appends the next part of a message, and grows a full buffer towards the announced length.
fn append(buffer: &mut Vec<u8>, data: &[u8], bytes_max: usize) -> Result<(), Failure> {
    let received = buffer.len() + data.len();
    let start = if buffer.is_empty() { data } else { buffer.as_slice() };
    if received > buffer.capacity()
        && let Some(length) = announced(start, bytes_max)?
    {
        let capacity =
            (PREFIX_BYTES + length).clamp(received, received.saturating_mul(RESERVE_FACTOR_MAX));
        buffer.reserve_exact(capacity - buffer.len());
    }
    buffer.extend_from_slice(data);
    Ok(())
}

enum Split {
    Whole(Bytes),
    Part(Bytes),
}

fn split(mut data: Bytes, bytes_max: usize) -> Result<Split, Failure> {
    match announced(&data, bytes_max)? {
        Some(length) if data.len() >= PREFIX_BYTES + length => {
            data.advance(PREFIX_BYTES);
            data.truncate(length);
            Ok(Split::Whole(data))
        }
        _ => Ok(Split::Part(data)),
    }
}

/// The length in the prefix; `None` while the prefix is not complete.
///
/// # Errors
/// See [`read`].
pub fn announced(data: &[u8], bytes_max: usize) -> Result<Option<usize>, Failure> {
    let Some((&[compressed, a, b, c, d], _)) = data.split_first_chunk::<PREFIX_BYTES>() else {
        return Ok(None);
    };
    if compressed != 0 {
        return Err(Failure::new(
            Code::Unimplemented,
            "grpc: Decompressor is not installed: send the message uncompressed",
        ));
    }
    let length = u32::from_be_bytes([a, b, c, d]) as usize;
    if length > bytes_max {
        let text = format!("grpc: received message larger than max ({length} vs. {bytes_max})");
        return Err(Failure::new(Code::ResourceExhausted, text));
    }
    Ok(Some(length))
}

fn late() -> Failure {
    Failure::new(Code::DeadlineExceeded, "timed out waiting for the request message")
}

fn truncated() -> Failure {
    Failure::new(Code::Internal, "grpc: the request ended before its message was complete")
}

async fn next_data<B>(body: &mut B) -> Result<Option<Bytes>, Failure>
where
    B: Body<Data = Bytes> + Unpin,
{
    loop {
        match std::future::poll_fn(|context| Pin::new(&mut *body).poll_frame(context)).await {
            None => return Ok(None),
            Some(Err(_)) => {
                return Err(Failure::new(Code::Cancelled, "grpc: the client disconnected"));
            }
            Some(Ok(frame)) => match frame.into_data() {
                Ok(data) if data.is_empty() => {}
                Ok(data) => return Ok(Some(data)),
                Err(_trailers) => return Ok(None),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::{BodyExt, Full, StreamBody};
    use proptest::prelude::*;

    use super::*;

    fn pieces(parts: Vec<Bytes>) -> impl Body<Data = Bytes> + Unpin {
        let frames =
            parts.into_iter().map(|part| Ok::<_, std::io::Error>(http_body::Frame::data(part)));
        StreamBody::new(futures::stream::iter(frames.collect::<Vec<_>>())).boxed()
    }

    async fn read_pieces(parts: Vec<Bytes>, bytes_max: usize) -> Result<Bytes, Failure> {
        read(&mut pieces(parts), bytes_max).await
    }

    fn framed(message: &[u8]) -> Vec<u8> {
        let mut bytes = vec![0];
        bytes.extend((message.len() as u32).to_be_bytes());
        bytes.extend(message);
        bytes
    }

    fn block_on<F: Future>(future: F) -> F::Output {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        runtime.expect("a runtime for the test").block_on(future)
    }

    proptest! {
        #[test]
        fn message_is_read_however_it_is_split(
            message in proptest::collection::vec(any::<u8>(), 0..100),
            cut in 1usize..20,
        ) {
            let parts = framed(&message).chunks(cut).map(Bytes::copy_from_slice).collect();
            prop_assert_eq!(block_on(read_pieces(parts, 100)).expect("whole"), message);
        }

        #[test]
        fn truncated_message_is_rejected(
            message in proptest::collection::vec(any::<u8>(), 1..50),
            kept in 0usize..54,
        ) {
            let framed = framed(&message);
            let kept = kept.min(framed.len() - 1);
            let parts = vec![Bytes::copy_from_slice(&framed[..kept])];
            prop_assert_eq!(block_on(read_pieces(parts, 100)).unwrap_err().code, Code::Internal);
        }
    }

    #[test]
    fn oversized_message_is_rejected_by_its_length_prefix() {
        let head = Bytes::from_static(&[0, 0, 0, 0, 11]);
        let failure = block_on(read(&mut Full::new(head), 10)).unwrap_err();
        assert_eq!(failure.code, Code::ResourceExhausted);
        assert_eq!(failure.text, "grpc: received message larger than max (11 vs. 10)");
    }

    #[test]
    fn compressed_message_is_rejected() {
        let head = Bytes::from_static(&[1, 0, 0, 0, 0]);
        let failure = block_on(read(&mut Full::new(head), 10)).unwrap_err();
        assert_eq!(failure.code, Code::Unimplemented);
    }

    #[test]
    fn buffer_grows_with_the_bytes_received_up_to_the_message_length() {
        let (mut buffer, mut capacities) = (Vec::new(), Vec::new());
        for part in framed(&[7; 995]).chunks(10) {
            append(&mut buffer, part, 1000).expect("within the limit");
            capacities.push(buffer.capacity());
        }
        capacities.dedup();
        assert_eq!(capacities, [80, 720, 1000]);
    }
}
