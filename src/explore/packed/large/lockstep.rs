//! Keeps the tables of all workers equal.
//!
//! No worker fills in a table entry alone. Each broadcasts its misses. All workers then fill the
//! same misses in the same order, and so assign the same ids.

use std::io;

use crate::explore::error::Fallback;
use crate::explore::packed::key::Word;
use crate::explore::packed::large::encoding::{take_value, value_part};
use crate::explore::packed::large::miss_log::{log_misses, try_misses};
use crate::explore::packed::level::{BatchScratch, Core, Halt};
use crate::explore::packed::misses::Misses;
use crate::explore::packed::tables::Tables;
use crate::explore::packed::values::Values;
use crate::explore::packed::visited::Visited;
use crate::explore::peers::{Peers, gather};

impl Core<'_> {
    /// Expands all states of the window as one batch, in lockstep with the other workers. Returns
    /// `None` if the ids have outgrown the layout. The inner error is a failure of the assumed
    /// symmetry, which other workers may not have seen.
    pub(super) fn fill_window_in_lockstep<W: Word + std::hash::Hash>(
        &mut self,
        visited: &mut Visited<W>,
        values: &mut Values<'_>,
        peers: &dyn Peers,
    ) -> Result<Option<Result<(), Fallback>>, Halt> {
        let mut scratch = BatchScratch::new(None, Some(peers));
        let fits = self.expand_batch(visited, values, visited.len(), &mut scratch)?;
        Ok(fits.then(|| self.commit_batch(visited, values, &mut scratch)))
    }
}

/// Broadcasts this worker's misses, and returns those of each worker.
pub(crate) fn gather_misses(
    peers: &dyn Peers,
    values: &Values<'_>,
    tables: &Tables,
    own: &[&Misses],
) -> io::Result<Vec<Misses>> {
    // Misses refer to ids, so they must come from tables of the same sizes.
    let mut sizes: Vec<usize> = values.counts().collect();
    sizes.extend([values.costs.len(), values.observations.len()]);
    for (table, node_data) in tables.nodes.iter().zip(&values.nodes) {
        sizes.extend([table.actions.len(), table.outcomes.len(), node_data.batches.len()]);
    }
    let nodes = tables.nodes.len();
    let mut message = value_part(&sizes);
    log_misses(own, nodes, &mut message);
    let mut all = Vec::new();
    for (worker, message) in gather(peers, message)?.iter().enumerate() {
        let mut message = &message[..];
        let is_same = take_value::<Vec<usize>>(&mut message) == sizes;
        let misses = try_misses(&mut message, nodes).filter(|_| is_same);
        all.push(misses.ok_or_else(|| digest_mismatch(worker))?);
    }
    Ok(all)
}

/// Checks that the tables of all workers have the same digest.
pub(super) fn compare_digests(peers: &dyn Peers, digest: u64) -> io::Result<()> {
    let all = gather(peers, digest.to_le_bytes().to_vec())?;
    let differs = all.iter().position(|other| other[..] != digest.to_le_bytes());
    differs.map_or(Ok(()), |worker| Err(digest_mismatch(worker)))
}

fn digest_mismatch(worker: usize) -> io::Error {
    io::Error::other(format!(
        "handlers behave differently in process {worker}: do they read a file, a clock or the \
         environment?"
    ))
}
