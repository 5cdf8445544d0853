//! A node's state for the engines. Futures cannot be cloned or compared, so a process is identified
//! by its history, and restored by replaying that.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use splitbrain::NodeId;
use splitbrain::engine::Choices;

use crate::alike::Answers;
use crate::isolate::isolated;
use crate::live::{Begin, Did, Happens, Live, TimerChanges};
use crate::saves::{self, Withheld};
use crate::schedule::{Repeat, Script};
use crate::service::Service;
use crate::sleeps::{RESUME, Timer};
use crate::tasks::{Tasks, locked};

/// Something that has reached a process, the decisions of that step, and what it did.
pub(crate) type Event<S> = (Happens<S>, Script, Did<S>);

/// A node of an async service, as the engines hold it.
pub struct Process<S: Service> {
    pub(crate) begin: Arc<Begin<S>>,
    /// Its first step, and all later ones.
    began: Arc<(Script, Did<S>)>,
    pub(crate) events: Vec<Arc<Event<S>>>,
    pub(crate) now: Now<S>,
    /// The rest of its last step, while that waits for a `save`.
    pub(crate) withheld: Option<Arc<Withheld<S>>>,
    /// What distinguishes it from others where histories are merged.
    pub(crate) alike: Option<Arc<Answers<S>>>,
    /// How timers changed in its last step.
    pub(crate) timers: TimerChanges,
    live: Mutex<Option<Live<S>>>,
}

/// How a process looks from outside.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Looks<S: Service> {
    me: NodeId,
    now: Now<S>,
    sleeps: Vec<(u16, Option<Duration>)>,
}

/// What is known of a process without replaying it. All of it follows from its history.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Now<S: Service> {
    pub(crate) disk: Arc<S::Memory>,
    /// The other disks that a crash may leave: without some saves at the end of the last step.
    pub(crate) unsaved: Vec<Arc<S::Memory>>,
    /// Whether it takes messages, and inputs.
    listens: [bool; 2],
    is_stuck: bool,
    has_ended: bool,
    pub(crate) drawn: u64,
    /// What remains of the bounds of a search.
    remaining: [u32; 3],
}

impl<S: Service> Now<S> {
    /// Returns the state after a step that started with `disk`.
    fn after(disk: &Arc<S::Memory>, did: &Did<S>, tasks: &mut Tasks) -> Now<S> {
        let (is_stuck, is_paused, listens) =
            (tasks.are_stuck(), tasks.are_paused(), tasks.listen());
        let inner = tasks.shared.inner();
        let (disk, unsaved) = saves::disks(disk, &did.said, inner.schedule.is_v1());
        Now {
            disk,
            unsaved,
            listens,
            is_stuck,
            has_ended: tasks.have_ended(),
            drawn: inner.drawn,
            remaining: inner.schedule.remaining(is_paused),
        }
    }
}

/// Takes a step from the state that `restore` returns, as often as its decisions require.
fn decide<S: Service>(
    restore: &mut dyn FnMut() -> Live<S>,
    what: Option<&Happens<S>>,
    choices: &mut Choices,
) -> (Live<S>, Script, Did<S>, TimerChanges) {
    let mut script = Script::new();
    loop {
        let mut live = restore();
        match live.step(what, script, choices) {
            Ok((script, did, timers)) => return (live, script, did, timers),
            Err(Repeat(with)) => script = with,
        }
    }
}

impl<S: Service> Process<S> {
    /// Returns the contents of its disk.
    pub fn disk(&self) -> &S::Memory {
        self.withheld.as_ref().map_or(&self.now.disk, |withheld| &withheld.disk)
    }

    /// Returns whether its tasks wait for each other, so that no event can wake any of them.
    pub fn is_stuck(&self) -> bool {
        self.now.is_stuck && self.withheld.is_none()
    }

    /// Returns whether its service has returned.
    pub fn has_ended(&self) -> bool {
        self.now.has_ended && self.withheld.is_none()
    }

    pub(crate) fn takes_messages(&self) -> bool {
        self.now.listens[0] && self.withheld.is_none()
    }

    pub(crate) fn takes_inputs(&self) -> bool {
        self.now.listens[1] && self.withheld.is_none()
    }

    pub(crate) fn begin(begin: Arc<Begin<S>>, choices: &mut Choices) -> Self {
        isolated(|| {
            let (mut live, script, did, timers) = decide(&mut || Live::new(&begin), None, choices);
            Process {
                now: Now::after(&Arc::new(begin.memory.clone()), &did, &mut live.tasks),
                begin,
                began: Arc::new((script, did)),
                events: Vec::new(),
                withheld: None,
                alike: None,
                timers,
                live: Mutex::new(Some(live)),
            }
        })
    }

    /// Returns what it did in its last step.
    pub(crate) fn did_last(&self) -> &Did<S> {
        self.events.last().map_or(&self.began.1, |event| &event.2)
    }

    /// Takes a step, and returns it as the history keeps it.
    pub(crate) fn step(&mut self, what: Happens<S>, choices: &mut Choices) -> Arc<Event<S>> {
        isolated(|| {
            let mut restore = || {
                let live = locked(&self.live).take();
                live.unwrap_or_else(|| self.again().unwrap_or_else(|why| panic!("{why}")))
            };
            let (mut live, script, did, timers) = decide(&mut restore, Some(&what), choices);
            self.now = Now::after(&self.now.disk, &did, &mut live.tasks);
            self.timers = timers;
            *locked(&self.live) = Some(live);
            let event = Arc::new((what, script, did));
            self.events.push(event.clone());
            event
        })
    }

    /// Returns whether `what` can reach it now.
    pub(crate) fn takes(&self, what: &Happens<S>) -> bool {
        match what {
            Happens::Message(..) => self.takes_messages(),
            Happens::Input(_) => self.takes_inputs(),
            Happens::Ends(id) => self.next_timers(None).iter().any(|timer| timer.id == *id),
        }
    }

    /// Returns how it looks from outside.
    pub(crate) fn looks(&self) -> Looks<S> {
        let sleeps = self.next_timers(None).iter().map(|it| (it.id, Some(it.length))).collect();
        Looks { me: self.begin.me, now: self.now.clone(), sleeps }
    }

    /// Returns the same history without its tasks, and with its last step complete.
    pub(crate) fn past(&self) -> Process<S> {
        let Process { begin, began, events, now, alike, .. } = self;
        let (begin, began, events) = (begin.clone(), began.clone(), events.clone());
        let (now, alike, live) = (now.clone(), alike.clone(), Mutex::new(None));
        Process { begin, began, events, now, withheld: None, alike, timers: Vec::new(), live }
    }

    /// Calls `look` with its tasks, unless they cannot be restored.
    fn with_tasks<T>(&self, look: impl FnOnce(&Tasks) -> T) -> Option<T> {
        let mut live = locked(&self.live);
        if live.is_none() {
            *live = isolated(|| self.again().ok());
        }
        live.as_ref().map(|live| look(&live.tasks))
    }

    /// Returns the timers that can fire next. `moment` is the time of a simulation.
    pub(crate) fn next_timers(&self, moment: Option<Duration>) -> Vec<Timer> {
        self.with_tasks(|tasks| tasks.timers(moment)).unwrap_or_default()
    }

    /// Replays its history. Returns an error message if the service behaves differently.
    fn again(&self) -> Result<Live<S>, String> {
        let mut live = Live::new(&self.begin);
        let later = self.events.iter().map(|event| (Some(&event.0), &event.1, &event.2));
        for (what, script, was) in [(None, &self.began.0, &self.began.1)].into_iter().chain(later) {
            let Ok((_, did, _)) = live.step(what, script.clone(), &mut Choices::default()) else {
                unreachable!("the default choices preempt no poll")
            };
            if did != *was {
                return Err(format!(
                    "when the same happened to a process again, it did something else: first \
                     {was:?}, then {did:?}. It may use real time, random numbers, threads, or the \
                     order of a `HashMap`"
                ));
            }
        }
        Ok(live)
    }

    fn try_waits(&self) -> Result<Vec<(String, String)>, String> {
        isolated(|| self.again().map(|live| live.tasks.waits()))
    }

    /// Returns the name of each task and where it waits. This replays the whole history.
    pub fn waits(&self) -> Vec<(String, String)> {
        self.try_waits().unwrap_or_default()
    }

    /// Returns the same in words, or why it is unknown.
    pub(crate) fn waits_in_words(&self) -> String {
        match self.try_waits() {
            Ok(waits) => {
                let waits = waits.into_iter().map(|(task, at)| format!("{task} waits for {at}"));
                waits.collect::<Vec<_>>().join("; ")
            }
            Err(why) => why,
        }
    }

    /// Describes the step in which the timer `id` fires, or says why tokio has no such step.
    pub(crate) fn describe(&self, id: u16) -> Option<String> {
        if self.withheld.is_some() {
            return (id == RESUME).then(|| "the save completes".to_string());
        }
        self.with_tasks(|tasks| match id {
            RESUME => tasks.are_paused().then(|| "its tasks continue".to_string()),
            _ => tasks.shared.inner().sleeps.describe(id),
        })?
    }

    /// Returns its history.
    pub(crate) fn way(&self) -> impl Ord + Hash {
        (&self.begin, &self.began, &self.events)
    }
}

impl<S: Service> Clone for Process<S> {
    fn clone(&self) -> Self {
        // Usually it is the copy that takes the next step.
        let live = Mutex::new(locked(&self.live).take());
        Process { live, withheld: self.withheld.clone(), ..self.past() }
    }
}

impl<S: Service> PartialEq for Process<S> {
    fn eq(&self, other: &Self) -> bool {
        self.withheld == other.withheld
            && match (&self.alike, &other.alike) {
                (Some(one), Some(other)) => one == other,
                _ => self.way() == other.way(),
            }
    }
}

impl<S: Service> Eq for Process<S> {}

impl<S: Service> PartialOrd for Process<S> {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<S: Service> Ord for Process<S> {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.withheld.cmp(&other.withheld).then_with(|| match (&self.alike, &other.alike) {
            (Some(one), Some(other)) => one.cmp(other),
            _ => self.way().cmp(&other.way()),
        })
    }
}

impl<S: Service> Hash for Process<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.withheld.hash(hasher);
        match &self.alike {
            Some(answers) => answers.hash(hasher),
            None => self.way().hash(hasher),
        }
    }
}

/// A text that prints itself without quotes.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Plain(String);

impl Debug for Plain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl<S: Service> Debug for Process<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let waits: BTreeMap<Plain, Plain> =
            self.waits().into_iter().map(|(task, at)| (Plain(task), Plain(at))).collect();
        let mut told = f.debug_struct("Process");
        told.field("disk", self.disk()).field("tasks", &waits);
        told.finish()
    }
}
