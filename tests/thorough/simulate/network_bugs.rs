//! Toy protocols for faults that no bug in the catalog needs. Each has a bug that only one kind of
//! fault exposes, and tolerates that fault without the bug.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    ClientId, Invariant, Node, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Span, To,
    Units, data, violated,
};
use test_support::engine::require;

pub const SOURCE: NodeId = NodeId(0);

/// The interval of every node's timer.
pub const BEAT: Span = Span::millis(10);

#[data(Copy)]
pub struct Beat;

/// A number, or its acknowledgement.
#[data(Copy)]
pub enum Said {
    Number(u32),
    Has(u32),
}

/// Allows every kind of fault. Each row chooses the faults that actually occur.
pub fn any_fault<P: Protocol>() -> SimulationConfig<P> {
    let all = FaultKinds { wipes: true, patterns: true, slow: true, ..FaultKinds::ALL };
    let kinds = FaultKinds { waves: true, corrections: true, networks: true, power: true, ..all };
    SimulationConfig::default().lasts(10.s(), 0.s()).fault_kinds(kinds).repeats(false)
}

/// A source sends a number until it is acknowledged, and then the next.
///
/// The bug: after five tries it treats the number as acknowledged.
#[data]
pub struct StopAndWait {
    pub tries_five_times: bool,
}

/// The state of a [`StopAndWait`] node.
#[data(Default)]
pub struct Transfer {
    number: u32,
    tries: u32,
    /// The lowest missing number, and the higher numbers that have arrived.
    awaits: u32,
    beyond: BTreeSet<u32>,
}

impl Protocol for StopAndWait {
    type State = Transfer;
    type Message = Said;
    type Timer = Beat;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Transfer {
        out.set_timer(Beat, BEAT);
        Transfer::default()
    }

    fn on_timeout(&self, state: &mut Transfer, Beat: Beat, out: &mut Outbox<Self>) {
        if out.me() == SOURCE {
            if self.tries_five_times && state.tries == 5 {
                state.number += 1;
                state.tries = 0;
            }
            state.tries += 1;
            out.send(NodeId(1), Said::Number(state.number));
        }
        out.set_timer(Beat, BEAT);
    }

    fn on_message(
        &self,
        state: &mut Transfer,
        from: NodeId,
        message: Said,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Said::Number(number) => {
                if number >= state.awaits {
                    state.beyond.insert(number);
                }
                while state.beyond.remove(&state.awaits) {
                    state.awaits += 1;
                }
                out.send(from, Said::Has(number));
            }
            Said::Has(number) if number == state.number => {
                state.number = number + 1;
                state.tries = 0;
            }
            Said::Has(_) => {}
        }
    }
}

pub fn stop_and_wait(tries_five_times: bool) -> Scenario<StopAndWait> {
    Scenario::new("parcels", StopAndWait { tries_five_times }, 2).simulation(any_fault()).invariant(
        Invariant::nodes("no-gap", "What the source goes on from has come.", |_, nodes| {
            let (sent, lost) = (nodes[0].state.number, nodes[1].state.awaits);
            require(lost >= sent, format_args!("{lost} never came, and the source is at {sent}"))
        }),
    )
}

/// A node probes another, and suspects it if an answer takes too long.
#[data]
pub struct Probes {
    /// The bug: it probes again before it has an answer, and so saturates the link.
    pub asks_on: bool,
    /// The number of unanswered beats after which it suspects. The bug: too few for a slow network.
    pub suspects_after: u32,
}

/// The state of a [`Probes`] node.
#[data(Default)]
pub struct Probe {
    beats: u32,
    /// The beats at which the unanswered probes were sent.
    open: BTreeSet<u32>,
    suspects: bool,
}

impl Protocol for Probes {
    type State = Probe;
    type Message = Said;
    type Timer = Beat;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Probe {
        out.set_timer(Beat, BEAT);
        Probe::default()
    }

    fn on_timeout(&self, probe: &mut Probe, Beat: Beat, out: &mut Outbox<Self>) {
        probe.beats += 1;
        if out.me() == SOURCE {
            let late = |first: &u32| probe.beats - first > self.suspects_after;
            probe.suspects |= probe.open.first().is_some_and(late);
            if self.asks_on || probe.open.is_empty() {
                probe.open.insert(probe.beats);
                out.send(NodeId(1), Said::Number(probe.beats));
            }
        }
        out.set_timer(Beat, BEAT);
    }

    fn on_message(&self, probe: &mut Probe, from: NodeId, message: Said, out: &mut Outbox<Self>) {
        match message {
            Said::Number(beat) => out.send(from, Said::Has(beat)),
            Said::Has(beat) => {
                probe.open.remove(&beat);
            }
        }
    }
}

pub fn probes(floods: bool, suspects_after: u32) -> Scenario<Probes> {
    Scenario::new("probes", Probes { asks_on: floods, suspects_after }, 2)
        .simulation(any_fault())
        .invariant(Invariant::node(
            "no-suspicion",
            "No live node is suspected.",
            |_, me, node: &Node<Probes>| {
                require(!node.state.suspects, format_args!("{me} suspects a live node"))
            },
        ))
}

/// Leader election by epochs: at the end of each, every node votes for the lowest node that it has
/// heard from recently, and a majority of votes elects a leader.
///
/// The bug: a node leads if it hears this many nodes, including itself, and no lower one.
#[data]
pub struct Epochs {
    pub hearing_is_enough: Option<usize>,
}

/// The state of an [`Epochs`] node.
#[data(Default)]
pub struct Ear {
    beats: u32,
    /// The beat at which it last heard from each other node.
    heard: BTreeMap<NodeId, u32>,
    votes: BTreeMap<u32, BTreeSet<NodeId>>,
}

#[data(Copy)]
pub enum EpochMessage {
    Here,
    Vote(u32),
}

/// An epoch, and the node that claims to lead it.
#[data(Copy)]
pub struct Leads(u32, NodeId);

impl Epochs {
    fn vote(&self, state: &mut Ear, epoch: u32, voter: NodeId, out: &mut Outbox<Self>) {
        let votes = state.votes.entry(epoch).or_default();
        if votes.insert(voter) && votes.len() == 3 {
            out.emit(Leads(epoch, out.me()));
        }
    }
}

impl Protocol for Epochs {
    type State = Ear;
    type Message = EpochMessage;
    type Timer = Beat;
    type Input = Nothing;
    type Event = Leads;

    fn start(&self, out: &mut Outbox<Self>) -> Ear {
        out.set_timer(Beat, BEAT);
        Ear::default()
    }

    fn on_timeout(&self, state: &mut Ear, Beat: Beat, out: &mut Outbox<Self>) {
        state.beats += 1;
        out.broadcast(EpochMessage::Here);
        out.set_timer(Beat, BEAT);
        if !state.beats.is_multiple_of(20) {
            return;
        }
        let epoch = state.beats / 20;
        let me = out.me();
        let late = state.heard.iter().filter(|(_, beat)| **beat + 5 > state.beats);
        let near: BTreeSet<NodeId> = late.map(|(node, _)| *node).chain([me]).collect();
        let lowest = *near.first().expect("itself");
        if let Some(enough) = self.hearing_is_enough {
            if near.len() >= enough && lowest == me {
                out.emit(Leads(epoch, me));
            }
        } else if lowest == me {
            self.vote(state, epoch, me, out);
        } else {
            out.send(lowest, EpochMessage::Vote(epoch));
        }
    }

    fn on_message(
        &self,
        state: &mut Ear,
        from: NodeId,
        message: EpochMessage,
        out: &mut Outbox<Self>,
    ) {
        match message {
            EpochMessage::Here => {
                state.heard.insert(from, state.beats);
            }
            EpochMessage::Vote(epoch) => self.vote(state, epoch, from, out),
        }
    }
}

/// Five nodes.
pub fn epochs(leads_with: Option<usize>) -> Scenario<Epochs> {
    Scenario::new("epochs", Epochs { hearing_is_enough: leads_with }, 5)
        .simulation(any_fault())
        .invariant(Invariant::history(
            "one-leader",
            "No two lead one epoch.",
            BTreeMap::new(),
            |leaders: &mut BTreeMap<u32, NodeId>, observed| {
                let Observed::Event { event: Leads(epoch, node), .. } = observed else {
                    return Ok(());
                };
                match leaders.insert(*epoch, *node) {
                    Some(other) if other != *node => {
                        violated(format!("{other} and {node} lead epoch {epoch}"))
                    }
                    _ => Ok(()),
                }
            },
        ))
}

/// A counter serves requests one at a time, each after a delay.
///
/// The bug: a client's next request replaces its last, as if clients always waited for an answer.
#[data]
pub struct Counter {
    pub next_replaces_last: bool,
}

/// The state of a counter.
#[data(Default)]
pub struct Till {
    line: Vec<(ClientId, u32)>,
    taken: BTreeSet<(ClientId, u32)>,
    done: BTreeSet<(ClientId, u32)>,
}

impl Protocol for Counter {
    type State = Till;
    type Message = Nothing;
    type Timer = Beat;
    type Input = (ClientId, u32);
    type Event = (ClientId, u32);

    fn start(&self, out: &mut Outbox<Self>) -> Till {
        out.set_timer(Beat, BEAT * 5);
        Till::default()
    }

    fn on_message(&self, _: &mut Till, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, state: &mut Till, Beat: Beat, out: &mut Outbox<Self>) {
        if !state.line.is_empty() {
            let first = state.line.remove(0);
            state.done.insert(first);
            out.emit(first);
        }
        out.set_timer(Beat, BEAT * 5);
    }

    fn on_input(&self, state: &mut Till, request: (ClientId, u32), _: &mut Outbox<Self>) {
        if state.taken.insert(request) {
            let slot = state.line.iter_mut().find(|(client, _)| *client == request.0);
            match slot {
                Some(last) if self.next_replaces_last => *last = request,
                _ => state.line.push(request),
            }
        }
    }
}

/// One counter and three clients that wait for answers.
pub fn counter(next_replaces_last: bool) -> Scenario<Counter> {
    let config = any_fault()
        .clients(3, |_, client, number| Some((To::Any, (client, number))))
        .answered(|answer| Some(*answer));
    Scenario::new("counter", Counter { next_replaces_last }, 1).simulation(config).invariant(
        Invariant::node("none-lost", "What was taken is done or in line.", |_, _, node| {
            let Till { line, taken, done } = &node.state;
            match taken.iter().find(|request| !done.contains(request) && !line.contains(request)) {
                Some((client, number)) => {
                    violated(format!("request {number} of client {} is gone", client.0))
                }
                None => Ok(()),
            }
        }),
    )
}

/// The first of two nodes leads while the second acknowledges its beats. The second takes over
/// after a silence long enough for the first to have noticed.
///
/// The bug: the first leads as long as it hears the second, even without acknowledgements.
#[data]
pub struct Pair {
    pub hearing_is_being_heard: bool,
}

/// The state of a [`Pair`] node.
#[data(Default)]
pub struct Half {
    beats: u32,
    /// The last beat received from the other node, and its own beat at that time.
    heard: (u32, u32),
    /// The last of its own beats that the other has heard.
    confirmed: u32,
    leads: bool,
}

impl Protocol for Pair {
    type State = Half;
    /// The sender's beat, and the last of the receiver's that it has heard.
    type Message = (u32, u32);
    type Timer = Beat;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Half {
        out.set_timer(Beat, BEAT);
        Half { leads: out.me() == SOURCE, ..Half::default() }
    }

    fn on_timeout(&self, state: &mut Half, Beat: Beat, out: &mut Outbox<Self>) {
        state.beats += 1;
        let silent = state.beats - state.heard.1;
        state.leads = match out.me() {
            // A leader that has stepped down does not lead again.
            SOURCE if self.hearing_is_being_heard => state.leads && silent < 5,
            SOURCE => state.leads && state.beats - state.confirmed < 5,
            _ => state.leads || silent > 10,
        };
        out.broadcast((state.beats, state.heard.0));
        out.set_timer(Beat, BEAT);
    }

    fn on_message(
        &self,
        state: &mut Half,
        _: NodeId,
        (beat, mine): (u32, u32),
        _: &mut Outbox<Self>,
    ) {
        state.heard = (beat, state.beats);
        state.confirmed = state.confirmed.max(mine);
    }
}

pub fn pair(ignores_acks: bool) -> Scenario<Pair> {
    Scenario::new("pair", Pair { hearing_is_being_heard: ignores_acks }, 2)
        .simulation(any_fault())
        .invariant(Invariant::nodes("one-leader", "Not both lead.", |_, nodes| {
            require(!nodes.iter().all(|node| node.state.leads), "n0 and n1 lead")
        }))
}
