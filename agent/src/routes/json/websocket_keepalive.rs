//! Pings idle WebSocket clients, so that proxies keep the connection and a vanished client is noticed.
//!
//! TCP detects a vanished client. Neither a message nor a pong has a deadline: the socket buffers hold megabytes, so a
//! slow reader looks like one that has stopped for many minutes, and a ping waits behind that data.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{SplitSink, SplitStream};
use futures::{SinkExt, StreamExt};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;

/// A client is pinged when it has been sent nothing for this long.
const PING_INTERVAL: Duration = Duration::from_secs(30);

/// The two directions of a socket.
pub fn split<S>(socket: WebSocketStream<S>) -> (Writer<S>, Reader<S>)
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let (sink, source) = socket.split();
    (Writer { sink }, Reader { source })
}

/// The sending half.
pub struct Writer<S> {
    sink: SplitSink<WebSocketStream<S>, Message>,
}

impl<S> Writer<S>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    /// Sends a message; `None` when the client has gone.
    pub async fn send(&mut self, message: Message) -> Option<()> {
        self.sink.send(message).await.ok()
    }

    /// Waits for what is to be sent next, and pings meanwhile; `None` when the client has gone.
    pub async fn wait_for<T>(&mut self, next: impl Future<Output = T>) -> Option<T> {
        let mut next = pin!(next);
        loop {
            if let Ok(next) = timeout(PING_INTERVAL, &mut next).await {
                return Some(next);
            }
            self.send(Message::Ping(Bytes::new())).await?;
        }
    }

    /// Sends the close frame.
    pub async fn close(&mut self) {
        // The client may have gone.
        let _ = self.sink.close().await;
    }
}

/// The receiving half.
pub struct Reader<S> {
    source: SplitStream<WebSocketStream<S>>,
}

impl<S> Reader<S>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    /// The next message, which may be a pong; `None` when the client has gone.
    pub async fn next(&mut self) -> Option<Message> {
        self.source.next().await?.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::io::DuplexStream;
    use tokio_tungstenite::tungstenite::protocol::Role;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    type Client = WebSocketStream<DuplexStream>;

    async fn connected() -> (Writer<DuplexStream>, Reader<DuplexStream>, Client) {
        let (server, client) = tokio::io::duplex(256);
        let server = WebSocketStream::from_raw_socket(server, Role::Server, None).await;
        let (writer, reader) = split(server);
        (writer, reader, WebSocketStream::from_raw_socket(client, Role::Client, None).await)
    }

    /// Returns when the client has gone; nothing is ever to be sent.
    async fn serve(mut writer: Writer<DuplexStream>, mut reader: Reader<DuplexStream>) {
        let reading = async { while reader.next().await.is_some() {} };
        tokio::select! {
            _ = writer.wait_for(pending::<()>()) => {}
            () = reading => {}
        }
    }

    #[tokio::test(start_paused = true)]
    async fn client_that_reads_its_pings_late_is_served_until_it_disconnects() {
        let (writer, reader, mut client) = connected().await;
        let mut serving = pin!(serve(writer, reader));
        timeout(HOUR, &mut serving).await.expect_err("the client stays connected");
        assert!(client.next().await.expect("open").expect("a ping").is_ping());
        drop(client);
        timeout(HOUR, serving).await.expect("the client has gone");
    }

    #[tokio::test(start_paused = true)]
    async fn slow_reader_receives_a_message_that_outlasts_the_buffers() {
        let (mut writer, _reader, mut client) = connected().await;
        let message = Message::text("x".repeat(1000));
        let mut sending = pin!(writer.send(message.clone()));
        timeout(HOUR, &mut sending).await.expect_err("the message waits for the client");
        let (sent, received) = tokio::join!(sending, client.next());
        assert_eq!(sent, Some(()));
        assert_eq!(received.expect("open").expect("a message"), message);
    }

    #[tokio::test(start_paused = true)]
    async fn pings_do_not_drop_the_awaited_message() {
        let (mut writer, _reader, _client) = connected().await;
        let late = tokio::time::sleep(PING_INTERVAL * 3 / 2);
        assert_eq!(
            writer
                .wait_for(async {
                    late.await;
                    7
                })
                .await,
            Some(7)
        );
    }
}
