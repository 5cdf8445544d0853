//! Decodes compressed HTTP/2 headers (RFC 7541).
//!
//! This runs in the program's process. A library that logs or creates a `HashMap` would call the
//! program's logger, make system calls, and change the order of the program's own maps.

use std::collections::VecDeque;
use std::rc::Rc;

const DEFAULT_CAPACITY: usize = 4096;
/// What an entry counts for in the table, in addition to its name and value.
const ENTRY_OVERHEAD: usize = 32;
/// Appendix A.
#[rustfmt::skip]
const STATIC_TABLE: [(&str, &str); 61] = [
    (":authority", ""), (":method", "GET"), (":method", "POST"), (":path", "/"),
    (":path", "/index.html"), (":scheme", "http"), (":scheme", "https"), (":status", "200"),
    (":status", "204"), (":status", "206"), (":status", "304"), (":status", "400"),
    (":status", "404"), (":status", "500"), ("accept-charset", ""),
    ("accept-encoding", "gzip, deflate"), ("accept-language", ""), ("accept-ranges", ""),
    ("accept", ""), ("access-control-allow-origin", ""), ("age", ""), ("allow", ""),
    ("authorization", ""), ("cache-control", ""), ("content-disposition", ""),
    ("content-encoding", ""), ("content-language", ""), ("content-length", ""),
    ("content-location", ""), ("content-range", ""), ("content-type", ""), ("cookie", ""),
    ("date", ""), ("etag", ""), ("expect", ""), ("expires", ""), ("from", ""), ("host", ""),
    ("if-match", ""), ("if-modified-since", ""), ("if-none-match", ""), ("if-range", ""),
    ("if-unmodified-since", ""), ("last-modified", ""), ("link", ""), ("location", ""),
    ("max-forwards", ""), ("proxy-authenticate", ""), ("proxy-authorization", ""), ("range", ""),
    ("referer", ""), ("refresh", ""), ("retry-after", ""), ("server", ""), ("set-cookie", ""),
    ("strict-transport-security", ""), ("transfer-encoding", ""), ("user-agent", ""), ("vary", ""),
    ("via", ""), ("www-authenticate", ""),
];
/// The Huffman code of appendix B is canonical, so it follows from the number of codes of each
/// length from 1 on, and the order of the symbols. The last code is invalid in a string.
const CODE_COUNTS: [usize; 30] = [
    0, 0, 0, 0, 10, 26, 32, 6, 0, 5, 3, 2, 6, 2, 3, 0, 0, 0, 3, 8, 13, 26, 29, 12, 4, 15, 19, 29,
    0, 4,
];
const SYMBOLS: [u8; 256] = [
    48, 49, 50, 97, 99, 101, 105, 111, 115, 116, 32, 37, 45, 46, 47, 51, 52, 53, 54, 55, 56, 57,
    61, 65, 95, 98, 100, 102, 103, 104, 108, 109, 110, 112, 114, 117, 58, 66, 67, 68, 69, 70, 71,
    72, 73, 74, 75, 76, 77, 78, 79, 80, 81, 82, 83, 84, 85, 86, 87, 89, 106, 107, 113, 118, 119,
    120, 121, 122, 38, 42, 44, 59, 88, 90, 33, 34, 40, 41, 63, 39, 43, 124, 35, 62, 0, 36, 64, 91,
    93, 126, 94, 125, 60, 96, 123, 92, 195, 208, 128, 130, 131, 162, 184, 194, 224, 226, 153, 161,
    167, 172, 176, 177, 179, 209, 216, 217, 227, 229, 230, 129, 132, 133, 134, 136, 146, 154, 156,
    160, 163, 164, 169, 170, 173, 178, 181, 185, 186, 187, 189, 190, 196, 198, 228, 232, 233, 1,
    135, 137, 138, 139, 140, 141, 143, 147, 149, 150, 151, 152, 155, 157, 158, 165, 166, 168, 174,
    175, 180, 182, 183, 188, 191, 197, 231, 239, 9, 142, 144, 145, 148, 159, 171, 206, 215, 225,
    236, 237, 199, 207, 234, 235, 192, 193, 200, 201, 202, 205, 210, 213, 218, 219, 238, 240, 242,
    243, 255, 203, 204, 211, 212, 214, 221, 222, 223, 241, 244, 245, 246, 247, 248, 250, 251, 252,
    253, 254, 2, 3, 4, 5, 6, 7, 8, 11, 12, 14, 15, 16, 17, 18, 19, 20, 21, 23, 24, 25, 26, 27, 28,
    29, 30, 31, 127, 220, 249, 10, 13, 22,
];

/// A name and a value. They are shared, because one byte can refer to a long entry.
pub(super) type Header = [Rc<[u8]>; 2];

pub(super) struct Decoder {
    /// The dynamic table, newest first.
    table: VecDeque<Header>,
    size: usize,
    capacity: usize,
    /// Counts the Huffman-coded strings.
    pub coded_strings: usize,
}

impl Decoder {
    pub fn new() -> Decoder {
        Decoder { table: VecDeque::new(), size: 0, capacity: DEFAULT_CAPACITY, coded_strings: 0 }
    }

    /// Returns the headers of a block, unless it is invalid.
    pub fn decode(&mut self, mut block: &[u8]) -> Option<Vec<Header>> {
        let (input, mut headers) = (&mut block, Vec::new());
        while let Some(first) = input.first() {
            match first {
                0x80.. => headers.push(self.entry(integer(input, 7)?)?),
                0x40.. => {
                    let header = self.literal(input, 6)?;
                    self.size += size(&header);
                    self.table.push_front(header.clone());
                    self.evict();
                    headers.push(header);
                }
                0x20.. => {
                    self.capacity = integer(input, 5)?;
                    self.evict();
                    // A header must follow.
                    input.first()?;
                }
                _ => headers.push(self.literal(input, 4)?),
            }
        }
        Some(headers)
    }

    fn evict(&mut self) {
        while self.size > self.capacity
            && let Some(oldest) = self.table.pop_back()
        {
            self.size -= size(&oldest);
        }
    }

    fn entry(&self, number: usize) -> Option<Header> {
        let index = number.checked_sub(1)?;
        match STATIC_TABLE.get(index) {
            Some((name, value)) => Some([name, value].map(|text| text.as_bytes().into())),
            None => self.table.get(index - STATIC_TABLE.len()).cloned(),
        }
    }

    fn literal(&mut self, input: &mut &[u8], prefix_bits: u8) -> Option<Header> {
        let name = match integer(input, prefix_bits)? {
            0 => self.string(input)?,
            number => self.entry(number)?[0].clone(),
        };
        Some([name, self.string(input)?])
    }

    fn string(&mut self, input: &mut &[u8]) -> Option<Rc<[u8]>> {
        let is_coded = *input.first()? >= 0x80;
        let length = integer(input, 7)?;
        let bytes = input.split_off(..length)?;
        self.coded_strings += usize::from(is_coded);
        Some(if is_coded { huffman(bytes)?.into() } else { bytes.into() })
    }
}

fn size([name, value]: &Header) -> usize {
    name.len() + value.len() + ENTRY_OVERHEAD
}

/// Reads an integer of up to five bytes, which starts in the low bits of the first.
fn integer(input: &mut &[u8], prefix_bits: u8) -> Option<usize> {
    let mask = (1 << prefix_bits) - 1;
    let mut value = usize::from(*input.split_off_first()?) & mask;
    if value < mask {
        return Some(value);
    }
    for shift in [0, 7, 14, 21] {
        let byte = *input.split_off_first()?;
        value += usize::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

fn huffman(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut text = Vec::new();
    // `first` is the lowest code of the next length, and `index` the position of its symbol.
    let (mut code, mut length, mut first, mut index) = (0, 0, 0, 0);
    for bit in bytes.iter().flat_map(|byte| (0..8).rev().map(move |shift| (byte >> shift) & 1)) {
        code = 2 * code + usize::from(bit);
        let count = CODE_COUNTS[length];
        if code < first + count {
            text.push(*SYMBOLS.get(index + code - first)?);
            (code, length, first, index) = (0, 0, 0, 0);
        } else {
            (length, first, index) = (length + 1, 2 * (first + count), index + count);
        }
    }
    // The last byte is padded with ones.
    (length < 8 && code + 1 == 1 << length).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    /// Saved traces contain the results of this library.
    #[test]
    fn random_and_truncated_blocks_decode_as_in_a_library() {
        let parts: [&[u8]; 7] = [
            b"\x82\x86\x84\x41\x8c\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff",
            b"\x40\x0bgrpc-status\x015",
            b"\x04\x81\x63",
            b"\xbe",
            b"\xbf",
            b"\x3f\x45",
            b"\x1f\xff\xff\xff\xff",
        ];
        let mut valid = 0;
        for seed in 0..300 {
            let mut random = Random::from_seeds([seed, 0, 0]);
            let (mut own, mut library) = (Decoder::new(), loona_hpack::Decoder::new());
            for _ in 0..10 {
                let block = random.damaged(&parts);
                let pair = |[name, value]: &Header| (name.to_vec(), value.to_vec());
                let headers = own.decode(&block).map(|all| Vec::from_iter(all.iter().map(pair)));
                assert_eq!(headers, library.decode(&block).ok(), "seed {seed}");
                valid += usize::from(headers.is_some());
            }
        }
        assert!((300..2700).contains(&valid), "{valid}");
    }

    #[test]
    fn every_huffman_code_decodes_as_in_a_library() {
        let mut library = loona_hpack::huffman::HuffmanDecoder::new();
        let mut symbols = std::collections::BTreeSet::new();
        // Each code is some ones followed by at most eight other bits.
        for (ones, rest) in (0..=24).flat_map(|ones| (0..256u32).map(move |rest| (ones, rest))) {
            let bytes = (!(rest << (24 - ones))).to_be_bytes();
            for length in 0..=bytes.len() {
                let text = huffman(&bytes[..length]);
                assert_eq!(text, library.decode(&bytes[..length]).ok());
                symbols.extend(text.unwrap_or_default());
            }
        }
        assert_eq!(symbols.len(), 256);
    }
}
