//! A short adapter for a node that can be cloned; see docs/adapters.md.

use noraft_0_4_0 as noraft;

#[test]
fn the_picture_shows_the_counterexample() {
    let svg = scenario().explore().render().unwrap().to_svg();
    assert!(
        include_str!("../../../docs/noraft.svg") == svg,
        "replace docs/noraft.svg with the picture that `it_holds` saves"
    );
}

use noraft::{Action, ClusterConfig, Log, LogEntries, LogPosition, NodeGeneration, Term};
use splitbrain::adapters::{
    AsReplica, Keyed, Replica, ReplicaEvent, log_invariants, something_committed,
};
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Scenario, Units, data, settings::TimerBound};

#[data(Copy, Saved)]
struct Noraft;

#[data(Copy, Saved)]
struct Timeout;

#[derive(Clone, Debug)]
struct Server(noraft::Node);

impl Protocol for Noraft {
    type State = Keyed<Server>;
    type Message = Keyed<noraft::Message>;
    type Timer = Timeout;
    type Input = Nothing;
    type Event = ReplicaEvent;

    fn start(&self, out: &mut Outbox<Self>) -> Keyed<Server> {
        let mut members = ClusterConfig::new();
        members.voters.extend(out.nodes().map(|node| noraft::NodeId::new(node.0.into())));
        let log = Log::new(members, LogEntries::new(LogPosition::ZERO));
        let (me, first) = (noraft::NodeId::new(out.me().0.into()), NodeGeneration::new(0));
        let mut server = Server(noraft::Node::restart(me, first, Term::ZERO, None, log));
        call(&mut server, out, |_| ());
        Keyed::new(server)
    }
    fn on_message(
        &self,
        server: &mut Keyed<Server>,
        _: NodeId,
        message: Keyed<noraft::Message>,
        out: &mut Outbox<Self>,
    ) {
        call(server, out, |node| node.handle_message(&message));
    }
    fn on_timeout(&self, server: &mut Keyed<Server>, _: Timeout, out: &mut Outbox<Self>) {
        call(server, out, |node| node.handle_election_timeout());
    }
}

/// Calls the crate and performs the actions that it requests.
fn call(server: &mut Server, out: &mut Outbox<Noraft>, f: impl FnOnce(&mut noraft::Node)) {
    let before = server.replica();
    f(&mut server.0);
    while let Some(action) = server.0.actions_mut().next() {
        match action {
            Action::SetElectionTimeout => out.set_timer(Timeout, 150.ms()..300.ms()),
            Action::BroadcastMessage(message) => out.broadcast(Keyed::new(message)),
            Action::SendMessage(to, message) => {
                out.send(NodeId(to.get() as u8), Keyed::new(message));
            }
            _ => {} // writes are ignored: this scenario has no crashes
        }
    }
    server.replica().emit_changes(&before, out);
}

impl AsReplica for Server {
    fn replica(&self) -> Replica {
        let log = self.0.log().entries().iter_with_positions();
        Replica {
            term: self.0.current_term().get(),
            leads: self.0.role().is_leader(),
            committed: self.0.commit_index().get() as usize,
            log: log.map(|(position, _)| position.term.get()).collect(),
        }
    }
}

fn scenario() -> Scenario<Noraft> {
    let mut scenario = Scenario::new("noraft", Noraft, 3)
        .timer("timeouts", |_| true, TimerBound::Times(3))
        .goal(something_committed());
    scenario.invariants.extend(log_invariants());
    scenario
}

#[test]
#[should_panic(expected = "12 steps (shortest)")]
fn it_holds() {
    scenario().explore().assert_holds();
}
