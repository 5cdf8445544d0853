//! The timestamp oracle of TiKV's placement driver. Its leader holds a lease in etcd, and saves an
//! upper bound on its timestamps there, one save at a time.
//!
//! Bug: a save that ends after the leader has resigned restores its time. If the node leads again
//! after another node's term, it serves that stale time.

use splitbrain::settings::Clocks;
use splitbrain::*;

const ETCD: NodeId = NodeId(0);
const LEASE: u64 = 5;
const WINDOW: u64 = 3;
const SKEW: u64 = 1;

#[data(Saved)]
struct Tso {
    bug: bool,
}

#[data]
enum State {
    Etcd(Etcd),
    Pd(Pd),
}

#[data(Default)]
struct Etcd {
    lease: u32,
    expiry: u64,
    bound: u64,
}

#[data(Default)]
struct Pd {
    lease: u32,
    leader: bool,
    saving: bool,
    expiry: u64,
    time: Option<(u64, u32)>,
    bound: u64,
}

#[data(Saved)]
enum Message {
    Campaign { at: u64 },
    KeepAlive { lease: u32, at: u64 },
    Granted { lease: u32, at: u64 },
    Revoke { lease: u32 },
    Load { lease: u32 },
    Loaded { lease: u32, bound: u64 },
    Save { lease: u32, next: u64, first: bool },
    Stored { lease: u32, next: u64, first: bool },
}

#[data(Saved)]
enum Timer {
    Lease,
    Update,
}

#[data(Saved)]
enum Input {
    Get,
    Resign,
}

#[data(Default)]
struct Issued((u64, u32));

impl Pd {
    fn step_down(&mut self, out: &mut Outbox<Tso>) {
        (self.leader, self.saving, self.time) = (false, false, None);
        out.cancel_timer(Timer::Update);
        out.send(ETCD, Message::Revoke { lease: self.lease });
    }
}

impl Protocol for Tso {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Issued;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == ETCD {
            return State::Etcd(Etcd::default());
        }
        out.set_timer(Timer::Lease, 200.ms()..1.s());
        State::Pd(Pd::default())
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let State::Pd(old) = crashed else { unreachable!() };
        out.set_timer(Timer::Lease, 200.ms()..1.s());
        State::Pd(Pd { lease: old.lease, ..Pd::default() }) // Replies to the old process must not count.
    }

    fn accepts(&self, _: NodeId, state: &State, _: &Input) -> bool {
        matches!(state, State::Pd(pd) if pd.leader && pd.time.is_some())
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        let State::Pd(pd) = state else { unreachable!() };
        if input == Input::Resign {
            pd.step_down(out);
        } else if out.now() < pd.expiry
            && let Some(time) = &mut pd.time
        {
            time.1 += 1;
            out.emit(Issued(*time));
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        let State::Pd(pd) = state else { unreachable!() };
        let (now, lease) = (out.now(), pd.lease);
        match timer {
            Timer::Lease => {
                out.set_timer(Timer::Lease, 1.s());
                if !pd.leader {
                    out.send(ETCD, Message::Campaign { at: now });
                } else if now >= pd.expiry || pd.time.is_none() {
                    pd.step_down(out);
                } else {
                    out.send(ETCD, Message::KeepAlive { lease, at: now });
                }
            }
            Timer::Update if pd.saving => pd.step_down(out),
            Timer::Update => {
                out.set_timer(Timer::Update, 500.ms());
                if now >= pd.bound {
                    pd.saving = true;
                    out.set_timer(Timer::Update, 10.s());
                    out.send(ETCD, Message::Save { lease, next: now, first: false });
                } else {
                    pd.time = pd.time.max(Some((now, 0)));
                }
            }
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        let now = out.now();
        match (state, msg) {
            (State::Etcd(etcd), Message::Campaign { at }) if now >= etcd.expiry => {
                (etcd.lease, etcd.expiry) = (etcd.lease + 1, now + LEASE);
                out.send(from, Message::Granted { lease: etcd.lease, at });
            }
            (State::Etcd(etcd), Message::KeepAlive { lease, at })
                if lease == etcd.lease && now < etcd.expiry =>
            {
                etcd.expiry = now + LEASE;
                out.send(from, Message::Granted { lease, at });
            }
            (State::Etcd(etcd), Message::Revoke { lease }) if lease == etcd.lease => {
                etcd.expiry = 0
            }
            (State::Etcd(etcd), Message::Load { lease }) => {
                out.send(from, Message::Loaded { lease, bound: etcd.bound })
            }
            (State::Etcd(etcd), Message::Save { lease, next, first })
                if lease == etcd.lease && now < etcd.expiry =>
            {
                etcd.bound = etcd.bound.max(next + WINDOW);
                out.send(from, Message::Stored { lease, next, first });
            }
            (State::Pd(pd), Message::Granted { lease, at }) => {
                let expiry = at + LEASE - 2 * SKEW;
                if lease > pd.lease && !pd.leader {
                    (pd.lease, pd.leader, pd.expiry) = (lease, true, expiry);
                    out.send(ETCD, Message::Load { lease });
                } else if lease == pd.lease {
                    pd.expiry = pd.expiry.max(expiry);
                }
            }
            (State::Pd(pd), Message::Loaded { lease, bound }) if pd.leader && lease == pd.lease => {
                out.send(ETCD, Message::Save { lease, next: now.max(bound), first: true });
            }
            (State::Pd(pd), Message::Stored { lease, next, first }) if lease == pd.lease => {
                let adopts = if first { pd.leader } else { self.bug || pd.time.is_some() };
                if adopts {
                    (pd.time, pd.bound) = (pd.time.max(Some((next, 0))), next + WINDOW);
                }
                if pd.leader {
                    pd.saving = false;
                    out.set_timer(Timer::Update, 500.ms());
                }
            }
            _ => {}
        }
    }
}

fn increasing(last: &mut Issued, observed: &Observed<'_, Tso>) -> InvariantResult {
    let Observed::Event { event, .. } = observed else { return Ok(()) };
    if event.0 <= last.0 {
        return violated(format!("{:?} follows {:?}", event.0, last.0));
    }
    last.0 = event.0;
    Ok(())
}

pub fn scenario(bug: bool) -> Scenario<impl Saved> {
    Scenario::new("pd_serial", Tso { bug }, 3)
        .names(&["etcd", "pd1", "pd2"])
        .clocks(Clocks { of: vec![ETCD, NodeId(1), NodeId(2)], until: 12, apart: 1, tick: 1.s() })
        .client(vec![(To::Any, Input::Get); 3])
        .client(vec![(To::Any, Input::Resign); 2])
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE })
        .may_crash([NodeId(1), NodeId(2)])
        .invariant(Invariant::history(
            "increasing",
            "Timestamps increase.",
            Issued::default(),
            increasing,
        ))
        .goal(Goal::event("later", "A later window is used.", |event: &Issued| event.0.0 >= WINDOW))
}
