//! The encoding of a list as a parameter, which is a number in JSON and in saved files.
//! Each item is a decimal digit: `[1, 1, 2]` is 112, and the empty list is 0.

/// Encodes a list.
///
/// # Panics
/// If an item exceeds 9, the first item is 0, or there are more than 19 items.
#[inline]
pub const fn encode(mut items: &[u8]) -> u64 {
    assert!(items.len() <= 19, "a list has at most 19 items");
    assert!(!matches!(items, [0, ..]), "a list cannot start with 0");
    let mut number = 0;
    while let [item, rest @ ..] = items {
        assert!(*item <= 9, "an item is at most 9");
        number = number * 10 + *item as u64;
        items = rest;
    }
    number
}

/// Decodes a list.
#[inline]
pub fn decode(list: u64) -> Vec<u8> {
    let len = list.checked_ilog10().map_or(0, |log| log as usize + 1);
    (0..len).map(|index| item(list, len, index)).collect()
}

/// Returns one item of an encoded list of `len` items, without allocating.
#[inline]
pub fn item(list: u64, len: usize, index: usize) -> u8 {
    (list / 10_u64.pow((len - 1 - index) as u32) % 10) as u8
}

#[cfg(test)]
mod tests {
    use super::{decode, encode};

    #[test]
    fn a_list_is_its_decimal_digits() {
        for (items, number) in [(&[][..], 0), (&[1, 1, 2], 112), (&[2, 0, 1, 0], 2010)] {
            assert_eq!(encode(items), number);
            assert_eq!(decode(number), items);
        }
        assert_eq!(decode(u64::MAX).len(), 20);
    }

    #[test]
    fn a_list_that_would_decode_differently_is_rejected() {
        for items in [&[0, 1][..], &[10], &[9; 20]] {
            assert!(std::panic::catch_unwind(|| encode(items)).is_err(), "{items:?}");
        }
    }
}
