//! Recovery with messages in flight when faults stop, and with terms that are 0.

use std::collections::BTreeSet;

use crate::testing::ring::in_format_1;
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::Replay;
use splitbrain::explain::StepKind;
use splitbrain::explore::Limits;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Faults, Invariant, InvariantResult, Links, NodeId, Nodes, Nothing, Outbox, Protocol,
    RecoveryConfig, Scenario, Terms, Units, Verdict, data,
};
use test_support::engine::{require, run_search};
use test_support::golden::{pin, pin_lines};

use super::protocols::{Commit, FIRST, Party};
use super::{CRASH, HOLDS, INCONCLUSIVE, VIOLATED, pin_verdict, recovers};

/// The two phases of Paxos without values. Acceptors come first, and proposers start at once.
#[data(Saved)]
struct Duel {
    acceptors: u8,
    /// Whether a proposer also has a retry timer, which each attempt sets again.
    timer: bool,
}

#[data(Copy, Saved)]
enum Call {
    Prepare,
    Promise,
    Accept,
    Accepted,
    Refused,
}

#[data(Default)]
struct Peer {
    /// An acceptor's promise, or a proposer's attempt: a round and its proposer.
    ballot: (u32, u8),
    accepting: bool,
    votes: BTreeSet<NodeId>,
    done: bool,
}

impl Duel {
    fn request(&self, peer: &mut Peer, call: Call, out: &mut Outbox<Self>) {
        peer.accepting = call == Call::Accept;
        peer.votes = BTreeSet::new();
        (0..self.acceptors).for_each(|to| out.send(NodeId(to), (call, peer.ballot)));
    }

    fn retry(&self, peer: &mut Peer, out: &mut Outbox<Self>) {
        peer.ballot = (peer.ballot.0 + 1, out.me().0);
        self.request(peer, Call::Prepare, out);
        if self.timer {
            out.set_timer((), 100.ms()..400.ms());
        }
    }
}

impl Protocol for Duel {
    type State = Peer;
    type Message = (Call, (u32, u8));
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Peer {
        let mut peer = Peer::default();
        if out.me().0 >= self.acceptors {
            self.retry(&mut peer, out);
        }
        peer
    }

    fn on_timeout(&self, peer: &mut Peer, (): (), out: &mut Outbox<Self>) {
        self.retry(peer, out);
    }

    fn on_message(
        &self,
        peer: &mut Peer,
        from: NodeId,
        (call, ballot): Self::Message,
        out: &mut Outbox<Self>,
    ) {
        match call {
            Call::Prepare | Call::Accept if ballot < peer.ballot => {
                out.send(from, (Call::Refused, ballot))
            }
            Call::Prepare | Call::Accept => {
                peer.ballot = ballot;
                out.send(
                    from,
                    (if call == Call::Accept { Call::Accepted } else { Call::Promise }, ballot),
                );
            }
            _ if self.ignores(out.me(), peer, from, &(call, ballot)) || ballot != peer.ballot => {}
            Call::Refused => self.retry(peer, out),
            Call::Promise | Call::Accepted => {
                peer.votes.insert(from);
                if 2 * peer.votes.len() > usize::from(self.acceptors) {
                    if peer.accepting {
                        peer.done = true;
                    } else {
                        self.request(peer, Call::Accept, out)
                    }
                }
                if peer.done {
                    out.cancel_timer(());
                }
            }
        }
    }

    fn ignores(&self, me: NodeId, peer: &Peer, _: NodeId, (call, ballot): &Self::Message) -> bool {
        let is_late = *ballot == peer.ballot && peer.accepting && *call == Call::Promise;
        me.0 >= self.acceptors && (peer.done || *ballot < peer.ballot || is_late)
    }

    fn terms_in_state(&self, peer: &mut Peer, terms: &mut Terms<'_>) {
        terms.current(&mut peer.ballot.0);
    }

    fn terms_in_message(&self, (_, ballot): &mut Self::Message, terms: &mut Terms<'_>) {
        terms.current(&mut ballot.0);
    }
}

fn has_finished(_: &Duel, nodes: &Nodes<Duel>) -> InvariantResult {
    require(nodes.iter().any(|node| node.state.done), "no proposer has finished")
}

fn chosen() -> Invariant<Duel> {
    Invariant::recovers("chosen", "A proposer finishes.", RecoveryConfig::default(), has_finished)
}

fn chosen_despite_loss() -> Invariant<Duel> {
    Invariant::recovers("chosen", "A proposer finishes.", RecoveryConfig::default(), has_finished)
        .despite_loss()
}

fn proposers(acceptors: u8, proposers: usize, timer: bool) -> Scenario<Duel> {
    Scenario::new("duel", Duel { acceptors, timer }, usize::from(acceptors) + proposers)
        .timer("retries", |()| true, TimerBound::Times(0))
        .node_constraint("the first round", |_, _, node| node.state.ballot.0 <= 1)
}

#[test]
#[ignore = "slow"]
fn duelling_proposers_livelock_without_any_fault() {
    let cases = [(3, Links::Unordered, true), (3, Links::Fifo, false), (1, Links::Set, true)];
    for (acceptors, links, timer) in cases {
        let scenario = proposers(acceptors, 2, timer).links(links).invariant(chosen());
        let checked = scenario.explore();
        let file = checked.assert_violates("chosen");
        pin(&file.reason);
        let rendered = checked.render().expect("a counterexample");
        pin_lines(&rendered.steps_in_words());
        assert!(rendered.steps.iter().all(|step| step.kind == StepKind::Deliver));
    }
}

#[test]
fn a_lone_proposer_recovers_unless_the_scenario_loses_too_much() {
    let lone = |drops| proposers(3, 1, false).faults(Faults { drops, ..Faults::NONE });
    for scenario in [
        lone(0).invariant(chosen()),
        lone(1).invariant(chosen()),
        proposers(3, 1, true).invariant(chosen_despite_loss()),
    ] {
        let verdict = scenario.explore().verdict;
        assert!(verdict.holds(), "{verdict}");
        pin(&verdict);
    }

    let losses = [
        (lone(2).invariant(chosen()), 2),
        (lone(0).invariant(chosen_despite_loss()), 3),
        (lone(0).links(Links::Set).invariant(chosen()), 3),
    ];
    for (scenario, losses) in losses {
        let checked = scenario.explore();
        checked.assert_violates("chosen");
        let rendered = checked.render().expect("a counterexample").steps;
        let drops = rendered.iter().filter(|step| step.kind == StepKind::Drop);
        assert_eq!(drops.count(), losses, "{rendered:#?}");
    }
}

#[test]
fn a_file_replays_with_the_loss_under_which_it_was_found() {
    let lossy = proposers(3, 1, false).invariant(chosen_despite_loss());
    let file = lossy.explore().assert_violates("chosen").clone();
    let reliable = proposers(3, 1, false).invariant(chosen());
    let in_words = |reason: &str| {
        Counterexample::<Duel>::parse(&in_format_1(&file.to_json(), reason), "old").unwrap()
    };
    let reproduces = |reason: &str| {
        let file = in_words(reason);
        matches!(file.replay(&reliable), Replay::Breaks { steps, violation } if file.is_as_recorded(steps, &violation))
    };
    assert!(reproduces(&file.reason));
    assert!(
        reproduces("once calm, a run ends: no proposer has finished"),
        "as earlier releases wrote it"
    );
    let without_loss = in_words("after faults stop, a run ends: no proposer has finished");
    assert!(matches!(without_loss.replay(&reliable), Replay::RanToEnd));
}

#[test]
fn the_saved_loss_assumption_decides_the_replay_whatever_the_reason_says() {
    let lossy = proposers(3, 1, false).invariant(chosen_despite_loss());
    let file = lossy.explore().assert_violates("chosen").clone();
    let reliable = proposers(3, 1, false).invariant(chosen());
    let mut json: serde_json::Value = serde_json::from_str(&file.to_json()).unwrap();
    let lost = json["failure"]["recovery"]["lost"].clone();
    assert!(lost.is_u64(), "{json}");
    for reason in [&file.reason, "reworded", "after faults stop, reworded"] {
        for loss in [false, true] {
            json["reason"] = reason.into();
            json["failure"]["recovery"]["lost"] = loss.then(|| lost.clone()).into();
            let kind = format!(r#"{{"violation":{{"kind":"recovery","loss":{loss}}},"#);
            let old = in_format_1(&json.to_string(), reason).replacen('{', &kind, 1);
            for text in [json.to_string(), old] {
                let edited = Counterexample::<Duel>::parse(&text, "edited").unwrap();
                assert_eq!(
                    matches!(edited.replay(&reliable), Replay::Breaks { .. }),
                    loss,
                    "{text}"
                );
                assert_eq!(edited, serde_json::from_str(&text).unwrap());
            }
        }
    }
}

/// Two nodes pass a growing number back and forth forever. A third stays at term 0.
#[data(Saved)]
struct PingPong {
    /// Whether the number is declared as a term.
    declared: bool,
    /// Whether the third node is asked for the term after its own, which makes 0 a real term.
    counts_from_zero: bool,
}

impl Protocol for PingPong {
    type State = u32;
    type Message = u32;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        if out.me().0 == 0 {
            out.send(NodeId(1), 5);
        }
        if out.me().0 == 2 { 0 } else { 5 }
    }

    fn on_message(&self, term: &mut u32, from: NodeId, seen: u32, out: &mut Outbox<Self>) {
        if out.me().0 == 2 {
            return out.send(from, *term + 1);
        }
        // The answer of the third node stands in for the other player's.
        *term = seen.max(*term) + 1;
        let third = self.counts_from_zero && out.me().0 == 1 && from.0 == 0;
        out.send(NodeId(if third { 2 } else { 1 - out.me().0 }), *term);
    }

    fn terms_in_state(&self, term: &mut u32, terms: &mut Terms<'_>) {
        self.terms_in_message(term, terms);
    }

    fn terms_in_message(&self, term: &mut u32, terms: &mut Terms<'_>) {
        if self.declared {
            terms.current(term);
        }
    }
}

fn ping_pong(declared: bool, counts_from_zero: bool) -> Scenario<PingPong> {
    let scenario = Scenario::new("ping-pong", PingPong { declared, counts_from_zero }, 3);
    let scenario = scenario.node_constraint("terms up to 6", |_, _, node| node.state <= 6);
    recovers(scenario, |_, _| require(false, "it goes on"))
}

#[test]
fn a_term_of_zero_hides_no_loop_and_every_search_ends() {
    assert_eq!(pin_verdict("declared", &ping_pong(true, false)), VIOLATED);
    assert_eq!(pin_verdict("from zero", &ping_pong(true, true)), INCONCLUSIVE);
    assert_eq!(pin_verdict("undeclared", &ping_pong(false, false)), INCONCLUSIVE);
}

#[test]
fn a_loop_that_ends_at_a_higher_term_is_no_violation() {
    let mut scenario = ping_pong(true, false);
    scenario.invariants.clear();
    let scenario = recovers(scenario, |_, nodes| require(nodes[0].state >= 50, "it is low"));
    assert!(matches!(pin_verdict("high", &scenario), HOLDS | INCONCLUSIVE));
}

#[test]
fn a_simulation_delivers_the_messages_in_flight() {
    let short = SimulationConfig::default().lasts(20.ms(), 1.s());
    let lone = proposers(3, 1, false).simulation(short).invariant(chosen());
    lone.simulate(200, 1).assert_holds();
    let endless = |declared| {
        let scenario =
            Scenario::new("ping-pong", PingPong { declared, counts_from_zero: false }, 3);
        let scenario = scenario.simulation(SimulationConfig::default().lasts(20.ms(), 1.s()));
        recovers(scenario, |_, _| require(false, "it goes on")).simulate(2, 1)
    };
    endless(true).assert_violates("well");
    let verdict = endless(false).verdict;
    assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{verdict}");
}

#[test]
fn a_simulation_leaves_nodes_down_if_the_scenario_has_no_restarts() {
    let commit = |faults| {
        let crashes = FaultKinds { crashes: true, ..FaultKinds::NONE };
        let scenario = Scenario::new("commit", Commit, 3).links(Links::Fifo).faults(faults);
        let scenario = scenario.may_crash([FIRST]).simulation(
            SimulationConfig::default().lasts(200.ms(), 1.s()).fault_kinds(crashes).repeats(false),
        );
        recovers(scenario, |_, nodes| {
            require(nodes.iter().all(|node| node.state != Party::Prepared), "it blocks")
        })
    };
    commit(super::CRASH_AND_RESTART).simulate(2_000, 1).assert_holds();
    commit(CRASH).simulate(2_000, 1).assert_violates("well");
}

/// Node 1 claims to ignore the message `false`, but panics on it once it has received `true`. Node
/// 0 sends both when its timer fires.
#[data]
struct Relapse;

impl Protocol for Relapse {
    type State = bool;
    type Message = bool;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me().0 == 0 {
            out.send(NodeId(1), false);
            out.set_timer((), 1.s());
        }
        false
    }

    fn on_timeout(&self, _: &mut bool, (): (), out: &mut Outbox<Self>) {
        out.send(NodeId(1), false);
        out.send(NodeId(1), true);
    }

    fn on_message(&self, has_true: &mut bool, from: NodeId, message: bool, out: &mut Outbox<Self>) {
        assert!(message || !*has_true);
        if message && out.me().0 == 1 {
            out.send(from, true);
        }
        *has_true |= message;
    }

    fn ignores(&self, _: NodeId, has_true: &bool, _: NodeId, message: &bool) -> bool {
        !message && !has_true
    }
}

#[test]
fn a_claim_about_obsolete_messages_is_checked_during_recovery_too() {
    let scenario =
        Scenario::new("relapse", Relapse, 2).timer("timeouts", |()| true, TimerBound::Times(0));
    let scenario = recovers(scenario, |_, nodes| require(nodes[0].state, "it waits"));
    let explored = run_search(&scenario, &Limits::default());
    assert!(matches!(explored.verdict, Verdict::Violated { .. }), "{}", explored.verdict);
}
