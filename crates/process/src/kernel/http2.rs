//! Describes one direction of an HTTP/2 connection (RFC 9113) for traces. Header compression
//! depends on all earlier frames, so the sender has to do it.

use loona_hpack::Decoder;

use crate::compact::{HTTP2_FRAME_HEADER as FRAME_HEADER, HTTP2_PARTIAL, HTTP2_PREFACE as PREFACE};
use crate::payload;

const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

pub(super) struct Http2 {
    /// The number of bytes of the preface that are still to come.
    preface: usize,
    /// The bytes of an incomplete frame.
    frame: Vec<u8>,
    /// An incomplete header block.
    block: Vec<u8>,
    decoder: Decoder<'static>,
}

impl Http2 {
    /// Recognises the first bytes of a client (the preface) or of a server (`SETTINGS`).
    pub fn detect(first: &[u8]) -> Option<Http2> {
        let preface = match first {
            _ if first.starts_with(PREFACE) => PREFACE.len(),
            [0, 0, length, 4, 0, 0, 0, 0, 0, ..] if length % 6 == 0 => 0,
            _ => return None,
        };
        Some(Http2 { preface, frame: Vec::new(), block: Vec::new(), decoder: Decoder::new() })
    }

    /// Describes the frames that `bytes` completes. Control frames are listed only on their own.
    pub fn describe(&mut self, bytes: &[u8]) -> String {
        let skipped = self.preface.min(bytes.len());
        self.preface -= skipped;
        let mut buffer = std::mem::take(&mut self.frame);
        buffer.extend(&bytes[skipped..]);
        let mut rest = &buffer[..];
        let mut messages = Vec::new();
        let mut control = Vec::new();
        while let Some((&[a, b, c, kind, flags, ..], after)) =
            rest.split_first_chunk::<FRAME_HEADER>()
            && let Some((payload, after)) =
                after.split_at_checked(u32::from_be_bytes([0, a, b, c]) as usize)
        {
            match kind {
                0 if !payload.is_empty() => messages.push(payload::raw(unpadded(payload, flags))),
                0 => control.push("END_STREAM"),
                1 | 9 => messages.extend(self.headers(payload, flags)),
                3 => messages.push("RST_STREAM".to_string()),
                4 => control.push("SETTINGS"),
                6 => control.push("PING"),
                7 => messages.push("GOAWAY".to_string()),
                8 => control.push("WINDOW_UPDATE"),
                _ => control.push("control frame"),
            }
            rest = after;
        }
        self.frame = rest.to_vec();
        match (&messages[..], &control[..]) {
            ([], []) => HTTP2_PARTIAL.to_string(),
            ([], _) => format!("h2 {}", control.join(" ")),
            _ => format!("h2 {}", messages.join(" ")),
        }
    }

    fn headers(&mut self, payload: &[u8], flags: u8) -> Option<String> {
        let priority = if flags & PRIORITY == 0 { 0 } else { 5 };
        self.block.extend(unpadded(payload, flags).get(priority..).unwrap_or_default());
        if flags & END_HEADERS == 0 {
            return None;
        }
        let headers = self.decoder.decode(&std::mem::take(&mut self.block)).unwrap_or_default();
        let fields = [":method", ":path", ":status", "grpc-status"].into_iter().filter_map(|key| {
            let (_, value) = headers.iter().find(|(name, _)| name == key.as_bytes())?;
            let label = if key.starts_with(':') { "" } else { "grpc-status " };
            Some(format!("{label}{}", String::from_utf8_lossy(value)))
        });
        let fields: Vec<String> = fields.collect();
        Some(if fields.is_empty() { "HEADERS".to_string() } else { fields.join(" ") })
    }
}

fn unpadded(payload: &[u8], flags: u8) -> &[u8] {
    match payload {
        [padding, rest @ ..] if flags & PADDED != 0 => {
            &rest[..rest.len().saturating_sub(usize::from(*padding))]
        }
        _ => payload,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grpc_response_is_described_across_segments() {
        let mut http2 = Http2::detect(&[0, 0, 0, 4, 0, 0, 0, 0, 0]).expect("SETTINGS");
        assert_eq!(http2.describe(&[0, 0, 1, 1, END_HEADERS, 0, 0, 0, 1]), "h2 part of a frame");
        let trailers = [&[0, 0, 15, 1, END_HEADERS, 0, 0, 0, 1, 0, 11][..], b"grpc-status\x015"];
        assert_eq!(
            http2.describe(&[&[0x88], &trailers.concat()[..]].concat()),
            "h2 200 grpc-status 5"
        );
    }
}
