//! The handshake's payload, and the window of releases that may be peers.

use bytes::{Bytes, BytesMut};
use host::task::blocking;

use super::high_water::LogSummary;
use super::message::{HandshakeRejection, Hello};
use super::pool::LocalMember;
use crate::model::codec::{DecodeError, Wire};

/// The protocol number of this release. A feature that the previous release cannot apply raises it, and is used only
/// once every member has announced the new number.
const PROTOCOL: u8 = 7;

/// The protocol number of the previous release, which is the oldest peer.
const PROTOCOL_OLDEST: u8 = 6;

/// The protocol number of a handshake that ends before the number.
const PROTOCOL_UNNUMBERED: u8 = 6;

/// What follows the [`Hello`] in a handshake.
struct Greeting {
    summary: LogSummary,
    protocol: u8,
}

/// The three flags are always set: protocol 6 reads them.
impl Wire for Greeting {
    fn put(&self, buffer: &mut BytesMut) {
        true.put(buffer);
        self.summary.put(buffer);
        true.put(buffer);
        true.put(buffer);
        self.protocol.put(buffer);
    }

    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        bool::parse(bytes)?;
        let summary = LogSummary::parse(bytes)?;
        bool::parse(bytes)?;
        bool::parse(bytes)?;
        let protocol = if bytes.is_empty() { PROTOCOL_UNNUMBERED } else { u8::parse(bytes)? };
        Ok(Self { summary, protocol })
    }
}

impl LocalMember {
    /// The handshake payload for `target`.
    pub(crate) fn hello(&self, target: u64) -> Bytes {
        let hello = Hello {
            cluster: self.cluster,
            from: self.member,
            incarnation: self.incarnation,
            to: target,
        };
        let greeting = Greeting { summary: self.log_summary(), protocol: PROTOCOL };
        [hello.to_bytes(), greeting.to_bytes()].concat().into()
    }

    /// Verifies a peer's handshake, of which `rest` follows `hello`.
    ///
    /// # Errors
    /// Those of [`Self::check_peer`] and [`Self::hear_log_summary`]. A peer that is too old is refused before both, so
    /// nothing is recorded about it, and it gets no notice that it would act on.
    pub(crate) fn check_handshake(
        &self,
        hello: &Hello,
        mut rest: Bytes,
    ) -> Result<(), HandshakeRejection> {
        // The handshake of every older protocol is shorter.
        let greeting = match Greeting::parse(&mut rest) {
            Ok(greeting) if greeting.protocol >= PROTOCOL_OLDEST => greeting,
            _ => return Err(self.refuse_old_release(hello)),
        };
        // Pinning a peer seen for the first time writes a file.
        blocking(|| self.check_peer(hello))?;
        self.hear_log_summary(hello.from, greeting.summary)
    }

    fn refuse_old_release(&self, hello: &Hello) -> HandshakeRejection {
        let text = format!(
            "member {:x} runs a release before 0.6, which cannot be a peer of release {}; upgrade through 0.6, or \
             stop all members for the upgrade",
            hello.from,
            env!("CARGO_PKG_VERSION")
        );
        if hello.cluster == self.cluster && self.is_first_complaint(hello.from) {
            tracing::warn!(reason = text, "rejected a peer");
        }
        HandshakeRejection::new(text)
    }
}

#[cfg(test)]
mod tests {
    use storage::Incarnation;
    use store::MemberId;

    use super::*;
    use crate::harness::{cluster, put};

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn only_the_previous_release_is_an_older_peer() {
        let (_, members) = cluster(1, 100_000, 100_000).await;
        let local = &members[0].node.shared().local;
        let incarnation = Incarnation([7; 16]);
        let hello = Hello { cluster: local.cluster, from: 7, incarnation, to: local.member };
        let greeting = |protocol| Greeting { summary: local.log_summary(), protocol }.to_bytes();
        let current = greeting(PROTOCOL);
        let of_release_0_6 = current.slice(..current.len() - 1);

        let shorter = (0..of_release_0_6.len()).map(|length| current.slice(..length));
        for older in shorter.chain([greeting(PROTOCOL_OLDEST - 1)]) {
            let refusal = local.check_handshake(&hello, older).expect_err("too old");
            assert!(!refusal.removed && refusal.successor.is_none(), "{refusal:?}");
            let advice = "upgrade through 0.6, or stop all members for the upgrade";
            assert!(refusal.text.ends_with(advice), "{refusal:?}");
        }
        assert_eq!(local.data_dir.pinned(MemberId(7)), None);

        let later = [&greeting(PROTOCOL + 1)[..], b"more fields"].concat().into();
        for accepted in [of_release_0_6, current, later] {
            assert_eq!(local.check_handshake(&hello, accepted), Ok(()));
        }
        put(&members[0].node, "k", "v").await;
    }
}
