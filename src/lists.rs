//! A helper for mapping slices.

/// Maps a slice to a vector. `map` and `collect` generate several times as much code, which matters
/// in functions that are compiled for each protocol.
pub(crate) fn each<T, U>(list: &[T], mut make: impl FnMut(&T) -> U) -> Vec<U> {
    let mut made = Vec::with_capacity(list.len());
    for one in list {
        made.push(make(one));
    }
    made
}
