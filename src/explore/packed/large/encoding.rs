//! Numbers, keys and lists as bytes, for the disk and for other workers.
//!
//! The `try_` functions return `None` for malformed bytes, and serve to check a file. The others
//! panic: they read only what has been checked, or what the same program has just written.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::explore::packed::found_states::FoundStates;
use crate::explore::packed::key::{Layout, Word};

/// Writes a number as a varint, with seven bits per byte.
#[inline]
pub(super) fn put_varint(mut value: usize, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Reads the next number.
#[inline]
pub(super) fn try_varint(bytes: &mut &[u8]) -> Option<usize> {
    let mut value = 0;
    for shift in (0..usize::BITS).step_by(7) {
        let byte = *bytes.split_off_first()?;
        value |= usize::from(byte & 0x7F) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

/// Writes a part: a length, followed by the bytes.
pub(super) fn put_part(part: &[u8], out: &mut Vec<u8>) {
    put_varint(part.len(), out);
    out.extend_from_slice(part);
}

/// Reads the next part.
pub(super) fn try_part<'b>(bytes: &mut &'b [u8]) -> Option<&'b [u8]> {
    let len = try_varint(bytes)?;
    bytes.split_off(..len)
}

/// Like [`try_part`], for bytes that are known to be well-formed.
pub(super) fn take_part<'b>(bytes: &mut &'b [u8]) -> &'b [u8] {
    try_part(bytes).expect("a whole part")
}

/// Returns a part that holds a small value as JSON.
pub(super) fn value_part(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    put_part(&serde_json::to_vec(value).expect("numbers and words"), &mut bytes);
    bytes
}

/// Reads a part that [`value_part`] wrote.
pub(super) fn try_value<T: DeserializeOwned>(bytes: &mut &[u8]) -> Option<T> {
    serde_json::from_slice(try_part(bytes)?).ok()
}

/// Like [`try_value`], for bytes that are known to be well-formed.
pub(super) fn take_value<T: DeserializeOwned>(bytes: &mut &[u8]) -> T {
    try_value(bytes).expect("what this program wrote")
}

/// Writes a layout followed by keys, so that they can be read after the layout has changed.
pub(super) fn write_keys<W: Word>(layout: &Layout, keys: &[W]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let stride = layout.stride();
    put_part(&layout.widths(), &mut bytes);
    bytes.reserve(keys.len() * stride);
    keys.iter().for_each(|key| key.put(stride, &mut bytes));
    bytes
}

/// Reads the layout in which keys were written.
pub(super) fn try_layout(bytes: &mut &[u8]) -> Option<Layout> {
    let widths = try_part(bytes)?.iter().map(|width| u32::from(*width));
    let bits = widths.clone().try_fold(0, |bits, width| {
        Some(bits + width).filter(|bits| width <= u32::BITS && *bits <= FoundStates::MAX_BITS)
    });
    bits.map(|_| Layout::from_widths(widths))
}

/// Like [`try_layout`], for bytes that are known to be well-formed.
pub(super) fn take_layout(bytes: &mut &[u8]) -> Layout {
    try_layout(bytes).expect("a layout")
}

/// Reads keys, and converts them to `layout`.
pub(super) fn read_keys<W: Word>(mut bytes: &[u8], layout: &Layout) -> Vec<W> {
    let old = take_layout(&mut bytes);
    let stride = old.stride();
    let bits = old.bits();
    // A whole word is faster to read than part of one.
    let key = |offset: usize| match bytes.get(offset..offset + size_of::<W>()) {
        Some(word) => W::from_bytes(word).splice(bits, W::default()),
        None => W::from_bytes(&bytes[offset..offset + stride]),
    };
    let mut keys: Vec<W> = (0..bytes.len() / stride).map(|nth| key(nth * stride)).collect();
    if old != *layout {
        keys.iter_mut().for_each(|key| *key = old.convert(*key, layout));
    }
    keys
}
