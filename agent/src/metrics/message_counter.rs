//! Counts the messages of a gRPC stream whose chunks can end anywhere.

use transport::rpc::frame::PREFIX_BYTES;

/// The position within one direction of a stream.
#[derive(Debug, Default)]
pub struct MessageCounter {
    /// The start of the next message's prefix, `prefix_len` bytes long.
    prefix: [u8; PREFIX_BYTES],
    prefix_len: usize,
    /// Bytes of the current message that have not passed yet.
    bytes_left: usize,
}

impl MessageCounter {
    /// Returns how many messages begin in the stream's next chunk, and the chunk's bytes without prefixes.
    pub fn count(&mut self, mut chunk: &[u8]) -> (u64, usize) {
        let (mut messages, mut bytes) = (0, 0);
        loop {
            let passed = self.bytes_left.min(chunk.len());
            self.bytes_left -= passed;
            bytes += passed;
            chunk = &chunk[passed..];
            let Some([_, length @ ..]) = self.take_prefix(&mut chunk) else {
                return (messages, bytes);
            };
            self.bytes_left = u32::from_be_bytes(length) as usize;
            messages += 1;
        }
    }

    /// Takes a prefix, or the rest of one, off the front of `chunk`; `None` if the chunk ends first.
    fn take_prefix(&mut self, chunk: &mut &[u8]) -> Option<[u8; PREFIX_BYTES]> {
        if self.prefix_len == 0
            && let Some((prefix, rest)) = chunk.split_first_chunk::<PREFIX_BYTES>()
        {
            *chunk = rest;
            return Some(*prefix);
        }
        while self.prefix_len < PREFIX_BYTES {
            let (byte, rest) = chunk.split_first()?;
            *chunk = rest;
            self.prefix[self.prefix_len] = *byte;
            self.prefix_len += 1;
        }
        self.prefix_len = 0;
        Some(self.prefix)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_do_not_depend_on_where_chunks_end() {
        let stream = b"\0\0\0\0\x03abc\0\0\0\0\0\0\0\0\0\x01d";
        for chunk_bytes in 1..=stream.len() {
            let mut counter = MessageCounter::default();
            let counts = stream.chunks(chunk_bytes).map(|chunk| counter.count(chunk));
            let total = counts.fold((0, 0), |sum, count| (sum.0 + count.0, sum.1 + count.1));
            assert_eq!(total, (3, 4), "chunks of {chunk_bytes} bytes");
        }
    }
}
