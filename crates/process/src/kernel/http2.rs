//! Describes one direction of an HTTP/2 connection (RFC 9113) for traces. Header compression
//! depends on all earlier frames, so the sender has to do it.

mod hpack;

use self::hpack::Decoder;
use crate::compact::{HTTP2_FRAME_HEADER as FRAME_HEADER, HTTP2_PARTIAL, HTTP2_PREFACE as PREFACE};
use crate::payload;
use crate::versions::Model;

const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;
const PRIORITY_LENGTH: usize = 5;
const STREAM_ID_LENGTH: usize = 4;
/// The number of hash maps that older kernels created for each Huffman-coded string.
const MAPS_PER_STRING: usize = 22;

pub(super) struct Http2 {
    /// The number of bytes of the preface that are still to come.
    preface: usize,
    /// The bytes of an incomplete frame.
    frame: Vec<u8>,
    /// An incomplete header block.
    block: Vec<u8>,
    decoder: Decoder,
    model: Model,
}

impl Http2 {
    /// Recognises the first bytes of a client (the preface) or of a server (`SETTINGS`).
    pub fn detect(first: &[u8], model: Model) -> Option<Http2> {
        let preface = match first {
            _ if first.starts_with(PREFACE) => PREFACE.len(),
            [0, 0, length, 4, 0, 0, 0, 0, 0, ..] if length % 6 == 0 => 0,
            _ => return None,
        };
        Some(Http2 {
            preface,
            frame: Vec::new(),
            block: Vec::new(),
            decoder: Decoder::new(),
            model,
        })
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
                1 | 9 => {
                    let priority = if flags & PRIORITY == 0 { 0 } else { PRIORITY_LENGTH };
                    messages.extend(self.headers(payload, flags, priority));
                }
                3 => messages.push("RST_STREAM".to_string()),
                4 => control.push("SETTINGS"),
                5 if self.model.decodes_push_promises() => {
                    messages.push("PUSH_PROMISE".to_string());
                    messages.extend(self.headers(payload, flags, STREAM_ID_LENGTH));
                }
                6 => control.push("PING"),
                7 => messages.push("GOAWAY".to_string()),
                8 => control.push("WINDOW_UPDATE"),
                _ => control.push("control frame"),
            }
            rest = after;
        }
        // A long frame is not copied again for each of its segments.
        self.frame = if rest.len() == buffer.len() { buffer } else { rest.to_vec() };
        match (&messages[..], &control[..]) {
            ([], []) => HTTP2_PARTIAL.to_string(),
            ([], _) => format!("h2 {}", control.join(" ")),
            _ => format!("h2 {}", messages.join(" ")),
        }
    }

    /// Advances the keys of this thread's next hash map as older kernels did, because a saved trace
    /// may depend on the order of a linked program's maps.
    pub fn advance_hash_keys(&mut self) {
        for _ in 0..std::mem::take(&mut self.decoder.coded_strings) * MAPS_PER_STRING {
            let _ = std::hash::RandomState::new();
        }
    }

    /// Reads a part of a header block, which follows `prefix` bytes of other fields.
    fn headers(&mut self, payload: &[u8], flags: u8, prefix: usize) -> Option<String> {
        self.block.extend(unpadded(payload, flags).get(prefix..).unwrap_or_default());
        if flags & END_HEADERS == 0 {
            return None;
        }
        let headers = self.decoder.decode(&std::mem::take(&mut self.block)).unwrap_or_default();
        let fields = [":method", ":path", ":status", "grpc-status"].into_iter().filter_map(|key| {
            let [_, value] = headers.iter().find(|[name, _]| **name == *key.as_bytes())?;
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
    use crate::random::Random;

    #[test]
    fn random_and_truncated_frames_have_a_description() {
        let frames: [&[u8]; 5] = [
            b"\0\0\x05\x01\x05\0\0\0\x01\x82\x86\x04\x81\x63",
            b"\0\0\x08\x01\x28\0\0\0\x01\x01\0\0\0\0\0\x88\0",
            b"\0\0\x01\x09\x04\0\0\0\x01\xbe",
            b"\0\0\x03\0\x08\0\0\0\x01\x09ab",
            b"\0\0\0\x04\0\0\0\0\0",
        ];
        for seed in 0..5000 {
            let mut random = Random::from_seeds([seed, 0, 0]);
            let bytes = [PREFACE, &random.damaged(&frames)].concat();
            let mut http2 = Http2::detect(&bytes, Model::LATEST).expect("the preface");
            for segment in bytes.chunks(1 + random.below(bytes.len())) {
                assert!(http2.describe(segment).starts_with("h2 "), "seed {seed}");
            }
        }
    }

    #[test]
    fn a_grpc_response_is_described_across_segments() {
        let mut http2 =
            Http2::detect(&[0, 0, 0, 4, 0, 0, 0, 0, 0], Model::LATEST).expect("SETTINGS");
        assert_eq!(http2.describe(&[0, 0, 1, 1, END_HEADERS, 0, 0, 0, 1]), "h2 part of a frame");
        let trailers = [&[0, 0, 15, 1, END_HEADERS, 0, 0, 0, 1, 0, 11][..], b"grpc-status\x015"];
        assert_eq!(
            http2.describe(&[&[0x88], &trailers.concat()[..]].concat()),
            "h2 200 grpc-status 5"
        );
    }

    #[test]
    fn a_push_promise_adds_to_the_table_of_headers() {
        for (model, last) in [(Model::V4, "h2 201"), (Model::V5, "h2 503")] {
            let mut http2 = Http2::detect(&[0, 0, 0, 4, 0, 0, 0, 0, 0], model).expect("SETTINGS");
            let mut describe = |kind, payload: &[u8]| {
                let header = [0, 0, payload.len() as u8, kind, END_HEADERS, 0, 0, 0, 1];
                http2.describe(&[&header, payload].concat())
            };
            describe(1, b"H\x03201");
            describe(1, b"H\x03503");
            describe(5, b"\0\0\0\x02\x82\x86D\x06/a.css");
            assert_eq!(describe(1, b"\xbf"), last);
        }
    }
}
