//! Set constructors from TLA+.

use splitbrain::SmallSet;

/// `SUBSET items`.
pub(crate) fn subsets(items: impl IntoIterator<Item = usize>) -> Vec<SmallSet<usize>> {
    let mut all = vec![SmallSet::new()];
    for item in items {
        let without = all.len();
        all.extend_from_within(..);
        all[without..].iter_mut().for_each(|set| _ = set.insert(item));
    }
    all
}

/// `Permutations(0..n-1)`. Each permutation lists the new index of each number.
pub(crate) fn permutations(n: usize) -> Vec<Vec<usize>> {
    let Some(last) = n.checked_sub(1) else { return vec![Vec::new()] };
    let shorter = permutations(last);
    let insert_at =
        |index| shorter.iter().map(move |rest| [&rest[..index], &[last], &rest[index..]].concat());
    (0..n).rev().flat_map(insert_at).collect()
}

/// Moves each item to the place that a permutation gives it.
pub(crate) fn permute<T>(items: &mut Vec<T>, permutation: &[usize]) {
    let mut indexed: Vec<(&usize, T)> = permutation.iter().zip(items.drain(..)).collect();
    indexed.sort_by_key(|(index, _)| **index);
    items.extend(indexed.into_iter().map(|(_, item)| item));
}
