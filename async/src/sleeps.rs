//! The clock and the sleeps of one node, and which sleeps can end next.
//!
//! A search does not know when a step happens. It knows only that steps are ordered, and that a
//! sleep does not end early. A sleep can end next unless those two facts prove that another one has
//! an earlier deadline. The rule does not depend on the time of a simulation, so a simulated trace
//! replays under it.

use std::task::Waker;
use std::time::Duration;

use splitbrain::Span;
use splitbrain::settings::Delay;

use crate::places::short;
use crate::tasks::{Place, keep};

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
pub(crate) struct Moment {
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
    At(Duration, Moment),
    /// When a blocking function returns: at any time, and within this long in a simulation.
    Work(Duration),
}

/// The sleeps of a node, by place.
#[derive(Default)]
pub(crate) struct Sleeps {
    sleeps: Vec<Option<Sleep>>,
    now: Moment,
    started: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Timed,
    Endless,
    Working,
    Over,
}

struct Sleep {
    state: State,
    /// The deadline is `ends` on the node's clock, computed from the step `from`.
    from: Moment,
    ends: Duration,
    /// The step that started it, and the time that was left then.
    set: u64,
    length: Duration,
    /// Later steps, each with the most time that can be left from then on.
    left: Vec<(u64, Duration)>,
    /// When it fires, in the time of a simulation.
    fires_at: Option<Duration>,
    number: u64,
    waker: Option<Waker>,
    of: (&'static str, Place),
}

impl Sleep {
    /// Returns the time from the step `from` to the deadline.
    fn offset(&self) -> Duration {
        self.ends.saturating_sub(self.from.clock)
    }

    /// Returns the most time that can be left at `moment`, if anything is known.
    fn left_at(&self, moment: Moment) -> Option<Duration> {
        if moment.step <= self.from.step {
            return (moment.step == self.from.step).then(|| self.offset());
        }
        if moment.step < self.set {
            return Some(self.offset().min(self.ends.saturating_sub(moment.clock)));
        }
        let known = self.left.partition_point(|(step, _)| *step <= moment.step);
        Some(self.left[..known].last().map_or(self.length, |(_, left)| *left))
    }

    /// Returns whether this sleep is sure to end first. Of equal deadlines the older one does.
    fn precedes(&self, other: &Sleep) -> bool {
        let is_first = |left| {
            (left, self.from.step, self.number) < (other.offset(), other.from.step, other.number)
        };
        self.state == State::Timed && self.left_at(other.from).is_some_and(is_first)
    }

    fn name(&self) -> String {
        let (what, at) = self.of;
        format!("the {what} at {}", short(at.file(), at.line()))
    }
}

/// A timer that the engine may fire next.
pub(crate) struct Timer {
    pub(crate) id: u16,
    /// Distinguishes it from earlier timers with the same id.
    pub(crate) number: u64,
    /// Its length when it was started.
    pub(crate) length: Duration,
    /// The time that a simulation waits for it from now.
    pub(crate) delay: Delay,
}

pub(crate) fn span(duration: Duration) -> Span {
    Span::micros(duration.as_micros() as u64)
}

/// Returns a delay of any positive length up to `most`.
pub(crate) fn up_to(most: Duration) -> Delay {
    Delay { least: Span::micros(1).min(span(most)), most: span(most) }
}

impl Sleeps {
    /// Starts a step. The time of an event is unknown; a node that resumes has hardly waited.
    pub(crate) fn next_step(&mut self, is_event: bool) {
        self.now.step += 1;
        if is_event {
            self.now.epoch = self.now.step;
        }
    }

    pub(crate) fn now(&self) -> Moment {
        self.now
    }

    /// Corrects the time of the current step, which is later by `by`.
    pub(crate) fn advance(&mut self, by: Duration) {
        self.now.clock += by;
    }

    /// Does the same for the sleeps that this step has started so far.
    pub(crate) fn advance_started(&mut self, by: Duration) {
        for sleep in self.sleeps.iter_mut().flatten().filter(|sleep| sleep.set == self.now.step) {
            sleep.from.clock += by;
            sleep.ends += by;
        }
    }

    /// Starts a sleep, or restarts the one at `place`, and returns its place. `moment` is the time
    /// of a simulation, plus the lateness of the node's timers.
    pub(crate) fn start(
        &mut self,
        place: Option<usize>,
        deadline: Deadline,
        moment: Option<Duration>,
        of: (&'static str, Place),
    ) -> usize {
        let free = || self.sleeps.iter().position(Option::is_none);
        let place = place.or_else(free).unwrap_or(self.sleeps.len());
        assert!(place < usize::from(RESUME - WORK), "a node has at most 32,767 sleeps at a time");
        if place == self.sleeps.len() {
            self.sleeps.push(None);
        }
        let now = self.now;
        let (length, from) = match deadline {
            Deadline::After(length) | Deadline::Work(length) => (length, now),
            // An instant from before a crash, or from another node, may name a later step.
            Deadline::At(ends, from) => {
                (ends.saturating_sub(now.clock), if from.step < now.step { from } else { now })
            }
        };
        let length = length.min(FOREVER);
        self.started += 1;
        self.sleeps[place] = Some(Sleep {
            state: match deadline {
                Deadline::Work(_) => State::Working,
                _ if length == FOREVER => State::Endless,
                _ => State::Timed,
            },
            from,
            ends: now.clock + length,
            set: now.step,
            length,
            left: Vec::new(),
            fires_at: moment.map(|moment| moment + length),
            number: self.started,
            waker: self.sleeps[place].take().and_then(|earlier| earlier.waker),
            of,
        });
        place
    }

    /// Returns whether the sleep has ended. If not, `waker` is woken when it does.
    pub(crate) fn poll(&mut self, place: usize, waker: &Waker) -> bool {
        let sleep = self.sleeps[place].as_mut().expect("a sleep keeps its place until dropped");
        if sleep.state != State::Over {
            keep(&mut sleep.waker, waker);
        }
        sleep.state == State::Over
    }

    pub(crate) fn has_ended(&self, place: usize) -> bool {
        self.sleeps[place].as_ref().is_some_and(|sleep| sleep.state == State::Over)
    }

    /// Removes a sleep. The caller drops its waker once nothing is locked.
    pub(crate) fn remove(&mut self, place: usize) -> Option<Waker> {
        self.sleeps[place].take().and_then(|sleep| sleep.waker)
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
        if std::mem::replace(&mut sleep.state, State::Over) == State::Working {
            return (waker, false);
        }
        let (from, ends, passed) = (sleep.from, sleep.ends, sleep.offset());
        self.now = Moment { clock: self.now.clock.max(ends), epoch: from.epoch, ..self.now };
        let mut is_tied = false;
        for other in self.sleeps.iter_mut().flatten().filter(|it| it.state == State::Timed) {
            is_tied |= other.from.epoch == from.epoch && other.ends.abs_diff(ends) < TICK;
            let left = other.left_at(from).map(|left| left.saturating_sub(passed));
            if let Some(left) = left.filter(|left| Some(*left) < other.left_at(self.now)) {
                other.left.push((self.now.step, left));
            }
        }
        (waker, is_tied)
    }

    /// Returns whether any sleep is still going to end.
    pub(crate) fn are_set(&self) -> bool {
        self.sleeps.iter().flatten().any(|it| matches!(it.state, State::Timed | State::Working))
    }

    fn before(&self, sleep: &Sleep) -> Option<&Sleep> {
        self.sleeps.iter().flatten().find(|other| other.precedes(sleep))
    }

    /// Describes the step in which the timer `id` fires, or says why tokio has no such step.
    pub(crate) fn describe(&self, id: u16) -> Option<String> {
        let sleep = self.sleeps.get(usize::from(id & !WORK))?.as_ref()?;
        let name = sleep.name();
        match (sleep.state, id & WORK != 0) {
            (State::Working, true) => Some(format!("{name} returns")),
            (State::Endless, false) => Some(format!("on tokio, {name} never ends")),
            (State::Timed, false) => Some(match self.before(sleep) {
                Some(other) => format!("on tokio, {name} cannot end before {}", other.name()),
                None => format!("{name} ends"),
            }),
            _ => None,
        }
    }

    /// Returns the timers that can fire next, by place. `moment` is the time of a simulation.
    pub(crate) fn timers(&self, moment: Option<Duration>) -> impl Iterator<Item = Timer> {
        (0..).zip(&self.sleeps).filter_map(move |(place, sleep)| {
            let sleep = sleep.as_ref()?;
            let (id, delay) = match sleep.state {
                State::Working => (place | WORK, up_to(sleep.length)),
                State::Timed if self.before(sleep).is_none() => {
                    let left = match sleep.fires_at.zip(moment) {
                        Some((fires_at, moment)) => fires_at.saturating_sub(moment),
                        None => sleep.ends.saturating_sub(self.now.clock),
                    };
                    (place, span(left).into())
                }
                State::Timed | State::Endless | State::Over => return None,
            };
            Some(Timer { id, number: sleep.number, length: sleep.length, delay })
        })
    }
}
