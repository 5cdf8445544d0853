//! Presents a sealed machine to [`Replayed`](adapters::Replayed) as a deterministic one.

use std::sync::Arc;
use std::time::Duration;

use splitbrain::internal::{AdapterUse, Incarnation};
use splitbrain::{Span, adapters};

use super::Machine;
use super::pool::Slot;
use crate::ambient::Ambient;
use crate::sys::LentThread;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Origin<S> {
    pub start: Arc<S>,
    pub seed: u64,
    /// Its clock is not compared, so that machines with equal keys are equal.
    pub incarnation: Incarnation,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Call<E> {
    Event(Arc<E>),
    SetClock(Span),
}

pub(super) struct Hosted<M: Machine> {
    origin: Origin<M::Start>,
    /// They rebuild the machine if the pool has evicted it.
    calls: Vec<Call<M::Event>>,
    slot: Arc<Slot<M>>,
    latest: Observed<M>,
}

/// What a machine shows after a call. Even creating a `HashMap` changes later ones, so every copy of a
/// machine is observed exactly once for each call.
struct Observed<M: Machine> {
    view: M::View,
    key: Option<String>,
    calls: u64,
    time: Span,
}

impl<M: Machine> Observed<M> {
    fn of(machine: &M, calls: u64, time: Span) -> Observed<M> {
        Observed { view: machine.view(), key: machine.state_key(), calls, time }
    }
}

impl<S: Send + Sync> Origin<S> {
    fn create<M: Machine<Start = S>>(&self, thread: &mut LentThread<M>) -> Observed<M> {
        AdapterUse::Sealed.record();
        let time = self.incarnation.clock;
        self.enter(thread, 0, time, |machine| {
            Observed::of(machine.insert(M::start(&self.start)), 0, time)
        })
    }

    fn apply<M: Machine>(
        &self,
        thread: &mut LentThread<M>,
        latest: &mut Observed<M>,
        call: &Call<M::Event>,
    ) -> Option<M::Answer> {
        let (event, time) = match call {
            Call::Event(event) => (Some(event), latest.time),
            Call::SetClock(time) => (None, *time),
        };
        let calls = latest.calls + 1;
        self.enter(thread, calls, time, |machine| {
            let machine = machine.as_mut().expect("it has been created");
            let answer = event.map(|event| machine.step(event));
            *latest = Observed::of(machine, calls, time);
            answer
        })
    }

    fn enter<M, T: Send>(
        &self,
        thread: &mut LentThread<M>,
        call: u64,
        time: Span,
        work: impl FnOnce(&mut Option<M>) -> T + Send,
    ) -> T {
        let mut ambient = Ambient::new(self.seed, call, Duration::from_micros(time.as_micros()));
        let (mut work, mut result) = (Some(work), None);
        thread.run(&mut ambient, &mut |machine| result = work.take().map(|work| work(machine)));
        if ambient.has_read_clock {
            AdapterUse::ClockRead.record();
        }
        result.expect("the work has run once")
    }
}

impl<M: Machine> Hosted<M> {
    fn take_thread(&self) -> LentThread<M> {
        self.slot.take().unwrap_or_else(|| {
            let mut thread = self.slot.spawn();
            let mut latest = self.origin.create(&mut thread);
            for call in &self.calls {
                self.origin.apply(&mut thread, &mut latest, call);
            }
            thread
        })
    }

    /// No replay repeats `look`, which may draw random numbers, so this copy is then discarded.
    pub fn look<T: Send>(&self, look: impl FnOnce(&M) -> T + Send) -> T {
        let Observed { calls, time, .. } = self.latest;
        let mut thread = self.take_thread();
        self.slot.forget();
        self.origin.enter(&mut thread, calls + 1, time, |machine| {
            look(machine.as_ref().expect("it has been created"))
        })
    }
}

impl<M: Machine> adapters::Machine for Hosted<M> {
    type Start = Origin<M::Start>;
    type Event = Call<M::Event>;
    type Answer = Option<M::Answer>;
    type View = M::View;

    fn start(origin: &Self::Start) -> Self {
        let slot = Slot::new();
        let mut thread = slot.spawn();
        let latest = origin.create(&mut thread);
        slot.put(thread);
        Hosted { origin: origin.clone(), calls: Vec::new(), slot, latest }
    }

    fn step(&mut self, call: &Self::Event) -> Option<M::Answer> {
        let mut thread = self.take_thread();
        let answer = self.origin.apply(&mut thread, &mut self.latest, call);
        self.slot.put(thread);
        self.calls.push(call.clone());
        answer
    }

    fn view(&self) -> M::View {
        self.latest.view.clone()
    }

    fn state_key(&self) -> Option<String> {
        self.latest.key.clone()
    }
}
