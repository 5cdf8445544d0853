//! Keeps the tables of all workers equal.
//!
//! No worker fills in a table entry alone. Each broadcasts the states for which entries are
//! missing. All workers then process these states in the same order, and so assign the same ids.

use std::io;

use crate::explore::packed::candidates::Finder;
use crate::explore::packed::expand::{Expander, ExpansionResult};
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::large::block::StateBlock;
use crate::explore::packed::large::encoding::{take_value, value_part};
use crate::explore::packed::level::{BatchRoom, Core, Halt};
use crate::explore::packed::sleep::Sleep;
use crate::explore::packed::team::Worker;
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
    ) -> Result<Option<Result<(), String>>, Halt> {
        let (end, mut room) = (visited.len(), BatchRoom::new(self.limits, None));
        let fits = self.expand_in_lockstep(visited, values, peers, &mut room.team)?
            && self.rename_in_lockstep(&visited.layout, values, peers, &mut room.team)?;
        Ok(fits.then(|| self.admit_batch(visited, values, end, &mut room)))
    }

    fn expand_in_lockstep<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &mut Values<'_>,
        peers: &dyn Peers,
        team: &mut [Worker<W>],
    ) -> Result<bool, Halt> {
        let (layout, end, bottom) = (&visited.layout, visited.len(), self.is_bottom(self.depth));
        let (mut expander, idle) = (Expander::default(), &mut Finder::idle());
        let lacking: Vec<usize> = if bottom {
            let lacks = |at: &usize| {
                let here = (visited.keys.get(*at), Sleep::none());
                expander.expand(&self.tables, layout, here, true, idle) == ExpansionResult::Short
            };
            (0..end).filter(lacks).collect()
        } else {
            self.expand_as_far_as_known(visited, end, team);
            team.iter().flat_map(|worker| &worker.left_over).copied().collect()
        };
        for block in show(peers, values, &StateBlock::of(visited, &lacking, &[], !bottom))? {
            for here in block.read(layout) {
                let mut came = expander.expand(&self.tables, layout, here, bottom, idle);
                while came == ExpansionResult::Short {
                    self.learn(layout, values, here.0, &expander.misses)?;
                    if !layout.holds(values.counts()) {
                        return Ok(false);
                    }
                    came = expander.resume(&self.tables, layout, here, bottom, idle);
                }
            }
        }
        Ok(match bottom {
            true => self.expand_alone(visited, values, end, true, &mut team[0])?,
            false => self.expand_left_over(visited, values, end, team)?,
        })
    }

    fn rename_in_lockstep<W: Word>(
        &mut self,
        layout: &Layout,
        values: &mut Values<'_>,
        peers: &dyn Peers,
        team: &mut [Worker<W>],
    ) -> Result<bool, Halt> {
        let Some(forms) = &self.tables.forms else { return Ok(true) };
        let all = team.iter().flat_map(|it| it.candidates.keys.iter().zip(&it.candidates.sleep));
        let lacking =
            all.filter(|(key, sleep)| forms.canonical_with_sleep(layout, **key, sleep).is_err());
        let (keys, sleep): (Vec<W>, Vec<Sleep<W>>) = lacking.unzip();
        for block in show(peers, values, &StateBlock::new(layout, &keys, &sleep, &[]))? {
            for (key, sleep) in block.read::<W>(layout) {
                if self.least(layout, values, key, &sleep)?.is_none() {
                    return Ok(false);
                }
            }
        }
        Ok(self.rename(layout, values, team)?)
    }
}

/// Broadcasts a block of states, and returns the blocks of all workers.
fn show(peers: &dyn Peers, values: &Values<'_>, own: &StateBlock) -> io::Result<Vec<StateBlock>> {
    let counts: Vec<usize> = values.counts().collect();
    let mut message = value_part(&counts);
    own.put(&mut message);
    let block = |(worker, message): (usize, &Vec<u8>)| {
        let mut message = &message[..];
        match take_value::<Vec<usize>>(&mut message) == counts {
            true => Ok(StateBlock::take(&mut message)),
            false => Err(answers_differ(worker)),
        }
    };
    gather(peers, message)?.iter().enumerate().map(block).collect()
}

/// Checks that the tables of all workers have the same digest.
pub(super) fn compare_answers(peers: &dyn Peers, digest: u64) -> io::Result<()> {
    let all = gather(peers, digest.to_le_bytes().to_vec())?;
    let differs = all.iter().position(|other| other[..] != digest.to_le_bytes());
    differs.map_or(Ok(()), |worker| Err(answers_differ(worker)))
}

fn answers_differ(worker: usize) -> io::Error {
    io::Error::other(format!(
        "handlers behave differently in process {worker}: do they read a file, a clock or the \
         environment?"
    ))
}
