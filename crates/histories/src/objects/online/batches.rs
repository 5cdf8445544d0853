//! The updates of unknown outcome that explain an answer of a register or a set.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use splitbrain_invariants::KeyValueOperation::{CompareAndSwap, Get, Put};
use splitbrain_invariants::KeyValueOutput::Found;
use splitbrain_invariants::{KeyValue, Keyed, Set, SetOperation, SetOutput, Specification};

use super::NoOrder;
use super::deferred::{Batches, Context, Mismatch};
use crate::objects::kinds::Atom;

/// Finds the chains of swaps that lead to the observed value, from the current value or a write.
pub(super) fn register(
    mismatch: &Mismatch<'_, KeyValue<Atom, Atom>>,
    context: &mut Context,
) -> Result<Vec<Batches>, NoOrder> {
    let ((Get(key), Found(observed)) | (CompareAndSwap { key, expected: observed, .. }, _)) =
        (mismatch.operation, mismatch.answer)
    else {
        unreachable!("only reads and swaps have answers")
    };
    let current = mismatch.state.clone().apply(&Get(*key));
    let free = mismatch.free();
    let mut found = Vec::new();
    let mut reached = BTreeSet::new();
    // The ends of chains, each with the values along it. Both grow at the front.
    let mut chains = VecDeque::from([(Vec::new(), vec![*observed])]);
    while let Some((chain, values)) = chains.pop_front() {
        context.spend(free.len() as u64 / 4)?;
        // By the value that it needs, the earliest update that can precede the chain.
        let mut links = BTreeMap::new();
        for (index, update) in mismatch.unknown.iter().enumerate() {
            let (needs, new) = match update {
                Put(_, new) => (None, new),
                CompareAndSwap { expected, new, .. } => (Some(*expected), new),
                Get(_) => continue,
            };
            if free[index] && Some(*new) == values[0] {
                links.entry(needs).or_insert(index);
            }
        }
        // A swap is tried first, because a write is of use in more states.
        for (needs, index) in links.into_iter().rev() {
            let chain = [&[index], &chain[..]].concat();
            match needs.filter(|value| Found(*value) != current) {
                None if mismatch.is_relaxed => return Ok(vec![mismatch.extended(chain, None)]),
                None => found.push(mismatch.extended(chain, None)),
                Some(value) => {
                    if !values.contains(&value) && (!mismatch.is_relaxed || reached.insert(value)) {
                        chains.push_back((chain, [&[value], &values[..]].concat()));
                    }
                }
            }
        }
    }
    Ok(found)
}

/// Finds an add for each surplus element of a read, and a removal for each missing one.
pub(super) fn set(
    mismatch: &Mismatch<'_, Keyed<Atom, Set<Atom>>>,
    _context: &mut Context,
) -> Result<Vec<Batches>, NoOrder> {
    let SetOutput::Members(read) = mismatch.answer else { unreachable!("only reads have answers") };
    let current = mismatch.state.object(&mismatch.operation.0).members();
    let adds = read.difference(current).copied().map(SetOperation::Add);
    let removals = current.difference(read).copied().map(SetOperation::Remove);
    let free = mismatch.free();
    let find = |update| (0..free.len()).find(|at| free[*at] && mismatch.unknown[*at].1 == update);
    let members: Option<Vec<usize>> = adds.chain(removals).map(find).collect();
    Ok(Vec::from_iter(members.map(|members| mismatch.extended(members, None))))
}
