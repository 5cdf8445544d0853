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
    let put = |at| shorter.iter().map(move |it| [&it[..at], &[last], &it[at..]].concat());
    (0..n).rev().flat_map(put).collect()
}

/// Moves each item to the place that a permutation gives it.
pub(crate) fn permute<T>(items: &mut Vec<T>, names: &[usize]) {
    let mut named: Vec<(&usize, T)> = names.iter().zip(items.drain(..)).collect();
    named.sort_by_key(|(name, _)| **name);
    items.extend(named.into_iter().map(|(_, item)| item));
}
