//! When each timer of a running cluster was set, so that the page can show it run out.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::play::Play;
use crate::play::data::Tree;
use crate::protocol::{Delay, NodeId};
use crate::system::SearchState;
use crate::system::untyped::{AnyOutbox, Value};
use crate::util::shape::simplified_debug;

/// The position at which each node has last set each timer, and its delay.
#[derive(Clone, Default)]
pub(super) struct RunningTimers(BTreeMap<(NodeId, Value), (usize, Delay)>);

/// A timer that is set.
#[derive(Serialize)]
pub(super) struct RunningTimer {
    name: Tree,
    /// The number of the step that has set it, or 0.
    since: usize,
    /// Its longest delay, in microseconds.
    most: u64,
}

impl RunningTimers {
    /// Records the timers that a handler of node `me` has set or cancelled.
    pub(super) fn record(&mut self, me: NodeId, position: usize, out: &AnyOutbox) {
        for (timer, delay) in &out.timers {
            match delay {
                Some(delay) => self.0.insert((me, timer.clone()), (position, *delay)),
                None => self.0.remove(&(me, timer.clone())),
            };
        }
    }

    /// Returns the timers that node `me` has in `state`.
    pub(super) fn of(&self, play: &Play, state: &SearchState, me: NodeId) -> Vec<RunningTimer> {
        let scenario = &play.scenario;
        let timers = scenario.own_timers(&state.world.nodes[me.index()]).filter_map(|timer| {
            let (since, delay) = self.0.get(&(me, timer.clone()))?;
            let (name, most) = (play.tree(&simplified_debug(timer)), delay.most.as_micros());
            (!scenario.lacks_clock_for(me, timer)).then_some(RunningTimer {
                name,
                since: *since,
                most,
            })
        });
        timers.collect()
    }
}
