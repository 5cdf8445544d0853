//! One sort for all types.

use std::cmp::Ordering;

/// Sorts `values`.
///
/// The standard sort is monomorphised for each type, and each copy is larger than a whole monitor.
/// This sorts indices instead, so it is compiled once.
pub(crate) fn sort<T: Ord>(values: &mut [T]) {
    if values.is_sorted() {
        return;
    }
    let mut order = positions(values.len(), &|one, other| values[one].cmp(&values[other]));
    for index in 0..values.len() {
        // The wanted element may already have been swapped elsewhere.
        let mut from = order[index];
        while from < index {
            from = order[from];
        }
        values.swap(index, from);
        order[index] = from;
    }
}

/// Returns the indices `0..len`, sorted by `compare`.
#[inline(never)]
fn positions(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut positions: Vec<usize> = (0..len).collect();
    positions.sort_unstable_by(|&one, &other| compare(one, other));
    positions
}

#[cfg(test)]
mod tests {
    use super::sort;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn agrees_with_the_standard_sort(values: Vec<u8>) {
            let (mut ours, mut theirs) = (values.clone(), values);
            sort(&mut ours);
            theirs.sort_unstable();
            prop_assert_eq!(ours, theirs);
        }
    }
}
