//! Drains request bodies that the handler does not read.

use std::time::Duration;

use bytes::Buf;
use http::{Request, Version};
use http_body::Body;
use http_body_util::BodyExt;

/// Draining stops after this many bytes.
const BODY_BYTES_MAX: usize = 64 * 1024;

/// Draining stops after this time.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(1);

/// Drains the request body before the response is sent. Over HTTP/2, an early response ends the stream in
/// both directions. RFC 9113, section 8.1, allows that, but curl 7.88 then reports a broken stream and
/// shows no response. HTTP/1 needs no draining, and its clients may wait for `100 Continue`.
pub async fn arrive<B>(request: &mut Request<B>)
where
    B: Body + Unpin,
{
    if request.version() == Version::HTTP_2 {
        discard(request).await;
    }
}

/// Drains the request body with any version of HTTP, so that the client reads the response and not a reset.
pub async fn discard<B>(request: &mut Request<B>)
where
    B: Body + Unpin,
{
    if !request.body().is_end_stream() {
        // A timeout does not change the response.
        let _ = tokio::time::timeout(ARRIVAL_TIMEOUT, drop_all(request.body_mut())).await;
    }
}

async fn drop_all<B>(body: &mut B)
where
    B: Body + Unpin,
{
    let mut count = 0;
    while let Some(Ok(frame)) = body.frame().await {
        count += frame.data_ref().map_or(0, Buf::remaining);
        if count > BODY_BYTES_MAX {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use bytes::Bytes;
    use futures::{StreamExt, stream};
    use http_body::Frame;
    use http_body_util::StreamBody;

    use super::*;

    /// A body of so many pieces of 1 KiB, and what follows them.
    fn request(version: Version, pieces: usize) -> Request<impl Body<Data = Bytes> + Unpin> {
        let piece = || Ok::<_, Infallible>(Frame::data(Bytes::from_static(&[0; 1024])));
        let pieces = stream::iter((0..pieces).map(move |_| piece()));
        Request::builder().version(version).body(StreamBody::new(pieces)).expect("a request")
    }

    async fn left(mut request: Request<impl Body<Data = Bytes> + Unpin>) -> usize {
        arrive(&mut request).await;
        let rest = request.into_body().into_data_stream();
        rest.fold(0, async |count, _| count + 1).await
    }

    #[tokio::test]
    async fn short_body_is_drained_and_long_body_is_abandoned() {
        assert_eq!(left(request(Version::HTTP_2, 60)).await, 0);
        assert_eq!(left(request(Version::HTTP_2, 100)).await, 100 - 65);
        assert_eq!(left(request(Version::HTTP_11, 60)).await, 60);
    }

    #[tokio::test(start_paused = true)]
    async fn draining_a_stalled_body_times_out() {
        let silence = stream::pending::<Result<Frame<Bytes>, Infallible>>();
        let request = Request::builder().version(Version::HTTP_2);
        let mut request = request.body(StreamBody::new(silence)).expect("a request");
        let started = tokio::time::Instant::now();
        arrive(&mut request).await;
        assert_eq!(started.elapsed().as_secs(), ARRIVAL_TIMEOUT.as_secs());
    }
}
