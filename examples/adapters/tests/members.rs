//! An adapter for the membership crate foca 2.0.0.

use std::collections::BTreeSet;

use foca::{
    AccumulatingRuntime, Config, Foca, NoCustomBroadcast, OwnedNotification, PostcardCodec,
};
use rand::{SeedableRng, rngs::SmallRng};
use splitbrain::adapters::{Machine, Replayed};
use splitbrain::{
    Goal, Invariant, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Units, data, violated,
};

#[data(Copy, Saved)]
struct Swim;

#[data(Copy, Saved)]
struct Name(u8);

impl foca::Identity for Name {
    type Addr = u8;

    fn renew(&self) -> Option<Name> {
        None
    }
    fn addr(&self) -> u8 {
        self.0
    }
    fn win_addr_conflict(&self, _: &Name) -> bool {
        unreachable!("a name is an address")
    }
}

/// An input to the crate's node.
#[data]
enum Trigger {
    Join(Name),
    Packet(Vec<u8>),
    Timer(String),
}

struct Member(Foca<Name, PostcardCodec, SmallRng, NoCustomBroadcast>);

impl Machine for Member {
    type Start = (Name, u32); // the node's name and a seed
    type Event = Trigger; // your own `#[data]` enum of inputs to the node
    type Answer = AccumulatingRuntime<Name>; // the actions that the crate requests
    type View = (Name, Vec<Name>); // for invariants and traces: its name and its peers

    fn start(&(name, seed): &(Name, u32)) -> Member {
        let random = SmallRng::seed_from_u64(seed.into());
        Member(Foca::new(name, Config::simple(), random, PostcardCodec))
    }
    fn step(&mut self, event: &Trigger) -> AccumulatingRuntime<Name> {
        let Member(node) = self;
        let mut runtime = AccumulatingRuntime::new();
        let result = match event {
            Trigger::Join(other) => node.announce(*other, &mut runtime),
            Trigger::Packet(bytes) => node.handle_data(bytes, &mut runtime),
            Trigger::Timer(text) => {
                node.handle_timer(serde_json::from_str(text).unwrap(), &mut runtime)
            }
        };
        result.unwrap(); // an error is reported as a violation of `no-panic`
        runtime
    }
    fn view(&self) -> (Name, Vec<Name>) {
        let mut others: Vec<Name> = self.0.iter_members().map(|member| *member.id()).collect();
        others.sort();
        (*self.0.identity(), others)
    }
}

#[data(Saved)]
struct Packet(Vec<u8>);

/// A notification from the crate.
#[data(Copy, Saved)]
enum Change {
    Up(Name),
    Down(Name),
}

/// The timers that one call of the crate requested, each with its delay in microseconds.
#[data(Saved)]
struct Wake(Vec<(u64, String)>);

fn set(mut timers: Vec<(u64, String)>, out: &mut Outbox<Swim>) {
    timers.sort();
    if let Some(&(after, _)) = timers.first() {
        out.set_timer(Wake(timers), after.us());
    }
}

/// Calls the crate and performs the actions that it requests.
fn call(member: &mut Replayed<Member>, input: Trigger, out: &mut Outbox<Swim>) {
    let mut runtime = member.step(input);
    while let Some((to, bytes)) = runtime.to_send() {
        out.send(NodeId(to.0), Packet(bytes.to_vec()));
    }
    while let Some(notification) = runtime.to_notify() {
        match notification {
            OwnedNotification::MemberUp(name) => out.emit(Change::Up(name)),
            OwnedNotification::MemberDown(name) => out.emit(Change::Down(name)),
            _ => {} // no invariant uses the other notifications
        }
    }
    let mut timers = Vec::new();
    while let Some((after, timer)) = runtime.to_schedule() {
        timers.push((after.as_micros() as u64, serde_json::to_string(&timer).unwrap()));
    }
    set(timers, out);
}

impl Protocol for Swim {
    type State = Replayed<Member>;
    type Message = Packet;
    type Timer = Wake;
    type Input = Nothing;
    type Event = Change;

    fn start(&self, out: &mut Outbox<Self>) -> Replayed<Member> {
        let mut member = Replayed::new((Name(out.me().0), out.choose(3)));
        if out.me() != NodeId(0) {
            call(&mut member, Trigger::Join(Name(0)), out);
        }
        member
    }
    fn on_message(
        &self,
        member: &mut Replayed<Member>,
        _: NodeId,
        Packet(bytes): Packet,
        out: &mut Outbox<Self>,
    ) {
        call(member, Trigger::Packet(bytes), out);
    }
    fn on_timeout(
        &self,
        member: &mut Replayed<Member>,
        Wake(mut timers): Wake,
        out: &mut Outbox<Self>,
    ) {
        let (elapsed, first) = timers.remove(0);
        timers.iter_mut().for_each(|(after, _)| *after -= elapsed);
        set(timers, out);
        call(member, Trigger::Timer(first), out);
    }
}

fn up_before_down() -> Invariant<Swim> {
    let up = BTreeSet::<(NodeId, Name)>::new();
    Invariant::history("up-before-down", "Only a member that was up goes down.", up, |up, seen| {
        match seen {
            Observed::Event { node, event: Change::Up(name), .. } => up.insert((*node, *name)),
            Observed::Event { node, event: Change::Down(name), .. }
                if !up.remove(&(*node, *name)) =>
            {
                return violated(format!("{node} heard only that {name:?} is down"));
            }
            _ => true,
        };
        Ok(())
    })
}

#[test]
fn all_members_find_each_other() {
    let scenario = Scenario::new("foca", Swim, 3).invariant(up_before_down()).goal(Goal::nodes(
        "known",
        "Each of them knows all others.",
        |_, nodes| nodes.iter().all(|node| node.state.view().1.len() == 2),
    ));
    scenario.simulate(100, 1).assert_holds();
}
