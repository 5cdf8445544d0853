//! The clock and the sleeps of one node, and which sleeps can end next.
//!
//! A search does not know when a step happens. It knows only that steps are ordered, and that a
//! sleep does not end early. A sleep can end next unless those two facts prove that another one has
//! an earlier deadline. The rule does not depend on the time of a simulation, so a simulated trace
//! replays under it.

use std::collections::BTreeMap;
use std::task::Waker;
use std::time::Duration;

use splitbrain::Span;
use splitbrain::settings::Delay;

use crate::locations::short_location;
use crate::tasks::{SourceLocation, store_waker};

/// The resolution of tokio's timer.
pub(crate) const TICK: Duration = Duration::from_millis(1);
/// The longest sleep on tokio. A sleep of this length never ends.
pub(crate) const FOREVER: Duration = Duration::from_secs(86_400 * 365 * 30);

/// The bit that is set in the ids of timers that stand for work, and not for a sleep.
pub(crate) const WORK: u16 = 1 << 15;
/// The id of the timer that resumes a paused node.
pub(crate) const RESUME: u16 = u16::MAX;

/// A step of a node, with its time.
#[derive(Clone, Copy, Default)]
pub(crate) struct StepTime {
    pub(crate) step: u64,
    /// The node's clock: a lower bound of the time, which is exact once the step has read it.
    pub(crate) clock: Duration,
    /// The last step of unknown time from which only timers led to this one.
    epoch: u64,
}

/// When a sleep ends.
#[derive(Clone, Copy)]
pub(crate) enum Deadline {
    /// This long after the current step.
    After(Duration),
    /// At this time of the node's clock, which was computed from a reading at that moment.
    At(Duration, StepTime),
    /// When a blocking function returns: at any time, and within this long in a simulation.
    Work(Duration),
}

/// The sleeps of a node, by place.
#[derive(Default)]
pub(crate) struct Sleeps {
    sleeps: Vec<Option<Sleep>>,
    now: StepTime,
    started: u64,
    /// The origins of all timed sleeps so far, each with whether one has ended.
    places: BTreeMap<(&'static str, SourceLocation), bool>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Timed,
    Endless,
    Working,
    Elapsed,
}

struct Sleep {
    state: State,
    /// The deadline is `expires_at` on the node's clock, computed from the step `from`.
    from: StepTime,
    expires_at: Duration,
    /// The step that started it, and the time that was left then.
    start_step: u64,
    length: Duration,
    /// Later steps, each with the most time that can be left from then on.
    remaining: Vec<(u64, Duration)>,
    /// When it fires, in the time of a simulation.
    fires_at: Option<Duration>,
    sequence: u64,
    waker: Option<Waker>,
    origin: (&'static str, SourceLocation),
}

impl Sleep {
    /// Returns the time from the step `from` to the deadline.
    fn offset(&self) -> Duration {
        self.expires_at.saturating_sub(self.from.clock)
    }

    /// Returns the most time that can be left at `time`, if anything is known.
    fn remaining_at(&self, time: StepTime) -> Option<Duration> {
        if time.step <= self.from.step {
            return (time.step == self.from.step).then(|| self.offset());
        }
        if time.step < self.start_step {
            return Some(self.offset().min(self.expires_at.saturating_sub(time.clock)));
        }
        let known = self.remaining.partition_point(|(step, _)| *step <= time.step);
        Some(self.remaining[..known].last().map_or(self.length, |(_, remaining)| *remaining))
    }

    /// Returns whether this sleep is sure to end first. Of equal deadlines the older one does.
    fn precedes(&self, other: &Sleep) -> bool {
        let is_first = |remaining| {
            (remaining, self.from.step, self.sequence)
                < (other.offset(), other.from.step, other.sequence)
        };
        self.state == State::Timed && self.remaining_at(other.from).is_some_and(is_first)
    }

    fn name(&self) -> String {
        place_name(self.origin)
    }
}

fn place_name((kind, at): (&str, SourceLocation)) -> String {
    format!("the {kind} at {}", short_location(at.file(), at.line()))
}

/// A timer that the engine may fire next.
pub(crate) struct Timer {
    pub(crate) id: u16,
    /// Distinguishes it from earlier timers with the same id.
    pub(crate) sequence: u64,
    /// Its length when it was started.
    pub(crate) length: Duration,
    /// The time that a simulation waits for it from now.
    pub(crate) delay: Delay,
}

pub(crate) fn span(duration: Duration) -> Span {
    Span::micros(duration.as_micros() as u64)
}

/// Returns a delay of any positive length up to `max`.
pub(crate) fn up_to(max: Duration) -> Delay {
    Delay { least: Span::micros(1).min(span(max)), most: span(max) }
}

impl Sleeps {
    /// Starts a step. The time of an event is unknown; a node that resumes has hardly waited.
    pub(crate) fn next_step(&mut self, is_event: bool) {
        self.now.step += 1;
        if is_event {
            self.now.epoch = self.now.step;
        }
    }

    pub(crate) fn now(&self) -> StepTime {
        self.now
    }

    /// Corrects the time of the current step, which is later by `elapsed`.
    pub(crate) fn advance(&mut self, elapsed: Duration) {
        self.now.clock += elapsed;
    }

    /// Does the same for the sleeps that this step has started so far.
    pub(crate) fn advance_started(&mut self, elapsed: Duration) {
        for sleep in
            self.sleeps.iter_mut().flatten().filter(|sleep| sleep.start_step == self.now.step)
        {
            sleep.from.clock += elapsed;
            sleep.expires_at += elapsed;
        }
    }

    /// Starts a sleep, or restarts the one at `slot`, and returns its place. `sim_time` is the time
    /// of a simulation, plus the lateness of the node's timers.
    pub(crate) fn start(
        &mut self,
        slot: Option<usize>,
        deadline: Deadline,
        sim_time: Option<Duration>,
        origin: (&'static str, SourceLocation),
    ) -> usize {
        let free = || self.sleeps.iter().position(Option::is_none);
        let slot = slot.or_else(free).unwrap_or(self.sleeps.len());
        assert!(slot < usize::from(RESUME - WORK), "a node has at most 32,767 sleeps at a time");
        if slot == self.sleeps.len() {
            self.sleeps.push(None);
        }
        let now = self.now;
        let (length, from) = match deadline {
            Deadline::After(length) | Deadline::Work(length) => (length, now),
            // An instant from before a crash, or from another node, may name a later step.
            Deadline::At(expires_at, from) => (
                expires_at.saturating_sub(now.clock),
                if from.step < now.step { from } else { now },
            ),
        };
        let length = length.min(FOREVER);
        self.started += 1;
        let state = match deadline {
            Deadline::Work(_) => State::Working,
            _ if length == FOREVER => State::Endless,
            _ => State::Timed,
        };
        if state == State::Timed {
            self.places.entry(origin).or_default();
        }
        self.sleeps[slot] = Some(Sleep {
            state,
            from,
            expires_at: now.clock + length,
            start_step: now.step,
            length,
            remaining: Vec::new(),
            fires_at: sim_time.map(|sim_time| sim_time + length),
            sequence: self.started,
            waker: self.sleeps[slot].take().and_then(|earlier| earlier.waker),
            origin,
        });
        slot
    }

    /// Returns whether the sleep has ended. If not, `waker` is woken when it does.
    pub(crate) fn poll(&mut self, slot: usize, waker: &Waker) -> bool {
        let sleep = self.sleeps[slot].as_mut().expect("a sleep keeps its place until dropped");
        if sleep.state != State::Elapsed {
            store_waker(&mut sleep.waker, waker);
        }
        sleep.state == State::Elapsed
    }

    pub(crate) fn has_ended(&self, slot: usize) -> bool {
        self.sleeps[slot].as_ref().is_some_and(|sleep| sleep.state == State::Elapsed)
    }

    /// Removes a sleep. The caller drops its waker once nothing is locked.
    pub(crate) fn remove(&mut self, slot: usize) -> Option<Waker> {
        self.sleeps[slot].take().and_then(|sleep| sleep.waker)
    }

    /// Takes the wakers of all sleeps.
    pub(crate) fn take_wakers(&mut self) -> Vec<Waker> {
        self.sleeps.iter_mut().flatten().filter_map(|sleep| sleep.waker.take()).collect()
    }

    /// Ends the sleep of the timer `id`. Returns its waker, and whether another sleep may end in
    /// the same tick.
    pub(crate) fn end(&mut self, id: u16) -> (Option<Waker>, bool) {
        let sleep = self.sleeps.get_mut(usize::from(id & !WORK)).and_then(Option::as_mut);
        let sleep = sleep.expect("only a timer that is set fires");
        let waker = sleep.waker.take();
        if std::mem::replace(&mut sleep.state, State::Elapsed) == State::Working {
            return (waker, false);
        }
        self.places.insert(sleep.origin, true);
        let from = sleep.from;
        let expires_at = sleep.expires_at;
        let elapsed = sleep.offset();
        self.now =
            StepTime { clock: self.now.clock.max(expires_at), epoch: from.epoch, ..self.now };
        let mut is_tied = false;
        for other in self.sleeps.iter_mut().flatten().filter(|sleep| sleep.state == State::Timed) {
            is_tied |=
                other.from.epoch == from.epoch && other.expires_at.abs_diff(expires_at) < TICK;
            let remaining =
                other.remaining_at(from).map(|remaining| remaining.saturating_sub(elapsed));
            if let Some(remaining) =
                remaining.filter(|remaining| Some(*remaining) < other.remaining_at(self.now))
            {
                other.remaining.push((self.now.step, remaining));
            }
        }
        (waker, is_tied)
    }

    /// Names the places at which a sleep has started, each with whether one has ended.
    pub(crate) fn places(&self) -> Vec<(String, bool)> {
        self.places.iter().map(|(origin, has_ended)| (place_name(*origin), *has_ended)).collect()
    }

    /// Returns whether any sleep is still going to end.
    pub(crate) fn any_pending(&self) -> bool {
        let mut sleeps = self.sleeps.iter().flatten();
        sleeps.any(|sleep| matches!(sleep.state, State::Timed | State::Working))
    }

    fn timed(&self) -> impl Iterator<Item = &Sleep> {
        self.sleeps.iter().flatten().filter(|sleep| sleep.state == State::Timed)
    }

    /// Returns whether a sleep that had started by this step has yet to end.
    pub(crate) fn is_pending_since(&self, step: u64) -> bool {
        self.timed().any(|sleep| sleep.start_step <= step)
    }

    /// Returns whether sleeps are pending, and none is over `factor` times as long as another.
    pub(crate) fn lengths_are_within(&self, factor: u32) -> bool {
        let lengths = || self.timed().map(|sleep| sleep.length);
        lengths().min().zip(lengths().max()).is_some_and(|(min, max)| max <= min * factor)
    }

    fn predecessor(&self, sleep: &Sleep) -> Option<&Sleep> {
        self.sleeps.iter().flatten().find(|other| other.precedes(sleep))
    }

    /// Describes the step in which the timer `id` fires, or says why tokio has no such step.
    pub(crate) fn describe(&self, id: u16) -> Option<String> {
        let sleep = self.sleeps.get(usize::from(id & !WORK))?.as_ref()?;
        let name = sleep.name();
        match (sleep.state, id & WORK != 0) {
            (State::Working, true) => Some(format!("{name} returns")),
            (State::Endless, false) => Some(format!("on tokio, {name} never ends")),
            (State::Timed, false) => Some(match self.predecessor(sleep) {
                Some(other) => format!("on tokio, {name} cannot end before {}", other.name()),
                None => format!("{name} ends"),
            }),
            _ => None,
        }
    }

    /// Returns the timers that can fire next, by place. `sim_time` is the time of a simulation.
    pub(crate) fn timers(&self, sim_time: Option<Duration>) -> impl Iterator<Item = Timer> {
        (0..).zip(&self.sleeps).filter_map(move |(slot, sleep)| {
            let sleep = sleep.as_ref()?;
            let (id, delay) = match sleep.state {
                State::Working => (slot | WORK, up_to(sleep.length)),
                State::Timed if self.predecessor(sleep).is_none() => {
                    let remaining = match sleep.fires_at.zip(sim_time) {
                        Some((fires_at, sim_time)) => fires_at.saturating_sub(sim_time),
                        None => sleep.expires_at.saturating_sub(self.now.clock),
                    };
                    (slot, span(remaining).into())
                }
                State::Timed | State::Endless | State::Elapsed => return None,
            };
            Some(Timer { id, sequence: sleep.sequence, length: sleep.length, delay })
        })
    }
}
