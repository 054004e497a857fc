//! The handshake's payload, and the window of releases that may be peers.

use bytes::{Bytes, BytesMut};
use host::task::blocking;
use storage::Incarnation;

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

/// What a connection itself says about the peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PeerTrust {
    /// The peer has a verified peer certificate, or this member has dialled a member's address.
    Trusted,
    /// Anyone who reaches the peer port could have opened the connection.
    Unverified,
}

/// What follows the [`Hello`] in a handshake.
struct Greeting {
    summary: LogSummary,
    protocol: u8,
    /// The receiver's incarnation, if the sender knows it. Protocol 6 omits it.
    receiver: Option<Incarnation>,
}

/// The three flags are always set: protocol 6 reads them.
impl Wire for Greeting {
    fn put(&self, buffer: &mut BytesMut) {
        true.put(buffer);
        self.summary.put(buffer);
        true.put(buffer);
        true.put(buffer);
        self.protocol.put(buffer);
        self.receiver.put(buffer);
    }

    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        bool::parse(bytes)?;
        let summary = LogSummary::parse(bytes)?;
        bool::parse(bytes)?;
        bool::parse(bytes)?;
        let protocol = if bytes.is_empty() { PROTOCOL_UNNUMBERED } else { u8::parse(bytes)? };
        let receiver = if bytes.is_empty() { None } else { Option::parse(bytes)? };
        Ok(Self { summary, protocol, receiver })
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
        let receiver = self.known_incarnation(target);
        let greeting = Greeting { summary: self.log_summary(), protocol: PROTOCOL, receiver };
        [hello.to_bytes(), greeting.to_bytes()].concat().into()
    }

    /// Verifies a peer's handshake, of which `rest` follows `hello`.
    ///
    /// # Errors
    /// Those of [`Self::check_peer`] and [`Self::hear_log_summary`]. A peer that is too old is refused before both, so
    /// nothing is recorded about it, and it gets no notice that it would act on. Nothing is recorded about a stranger either.
    pub(crate) fn check_handshake(
        &self,
        hello: &Hello,
        mut rest: Bytes,
        trust: PeerTrust,
    ) -> Result<(), HandshakeRejection> {
        // The handshake of every older protocol is shorter.
        let greeting = match Greeting::parse(&mut rest) {
            Ok(greeting) if greeting.protocol >= PROTOCOL_OLDEST => greeting,
            _ => return Err(self.refuse_old_release(hello)),
        };
        if trust == PeerTrust::Unverified && self.is_stranger(hello, &greeting) {
            self.check_addressing(hello)?;
            return Err(HandshakeRejection::new(format!(
                "member {:x} is not in the membership that member {:x} has, and does not know that member's \
                 incarnation; a new member needs a join request or etcdctl member add",
                hello.from, self.member
            )));
        }
        // Pinning a peer seen for the first time writes a file.
        blocking(|| self.check_peer(hello))?;
        self.hear_log_summary(hello.from, greeting.summary)
    }

    /// Whether nothing shows that the caller is a member. A member that was added while this one lagged is not known
    /// here. It shows its membership by this member's incarnation, which a running member tells only to other members.
    fn is_stranger(&self, hello: &Hello, greeting: &Greeting) -> bool {
        let knows_this_member =
            greeting.receiver == Some(self.incarnation) || greeting.summary.names(self.incarnation);
        self.is_known_to_cluster() && !self.knows_member(hello.from) && !knows_this_member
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
    use store::MemberId;

    use super::*;
    use crate::harness::{cluster, put, until};
    use crate::peer::high_water::HighWaterMark;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn only_the_previous_release_is_an_older_peer() {
        let (_, members) = cluster(1, 100_000, 100_000).await;
        let local = &members[0].node.shared().local;
        let incarnation = Incarnation([7; 16]);
        let hello = Hello { cluster: local.cluster, from: 7, incarnation, to: local.member };
        let greeting = |protocol| {
            Greeting { summary: local.log_summary(), protocol, receiver: None }.to_bytes()
        };
        let current = greeting(PROTOCOL);
        let of_release_0_6 = current.slice(..current.len() - 2);

        let shorter = (0..of_release_0_6.len()).map(|length| current.slice(..length));
        for older in shorter.chain([greeting(PROTOCOL_OLDEST - 1)]) {
            let refusal =
                local.check_handshake(&hello, older, PeerTrust::Trusted).expect_err("too old");
            assert!(!refusal.removed && refusal.successor.is_none(), "{refusal:?}");
            let advice = "upgrade through 0.6, or stop all members for the upgrade";
            assert!(refusal.text.ends_with(advice), "{refusal:?}");
        }
        assert_eq!(local.data_dir.pinned(MemberId(7)), None);

        let later = [&greeting(PROTOCOL + 1)[..], b"more fields"].concat().into();
        for accepted in [of_release_0_6, current, later] {
            assert_eq!(local.check_handshake(&hello, accepted, PeerTrust::Trusted), Ok(()));
        }
        put(&members[0].node, "k", "v").await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn unlisted_caller_must_know_the_incarnation_of_this_member() {
        let (_, members) = cluster(1, 100_000, 100_000).await;
        let local = &members[0].node.shared().local;
        until("the incarnation is recorded", || local.is_known_to_cluster()).await;
        let (own, other) = (local.incarnation, Incarnation([7; 16]));
        let call = |from, receiver| {
            let hello =
                Hello { cluster: local.cluster, from, incarnation: other, to: local.member };
            let greeting = Greeting { summary: local.log_summary(), protocol: PROTOCOL, receiver };
            local.check_handshake(&hello, greeting.to_bytes(), PeerTrust::Unverified)
        };

        // A stranger may use any ID, and learns no incarnation from the refusal.
        for (from, guess) in [(7, None), (7, Some(other)), (local.member, None)] {
            let refusal = call(from, guess).expect_err("a stranger");
            assert!(!refusal.text.contains(&own.to_string()), "{refusal:?}");
        }
        assert_eq!(local.data_dir.pins(), []);

        assert_eq!(call(8, Some(own)), Ok(()));
        // Protocol 6 has the incarnation only in its high-water marks.
        local.high_water.raise([HighWaterMark {
            member: local.member,
            incarnation: own,
            index: 1,
        }]);
        assert_eq!(call(9, None), Ok(()));
    }
}
