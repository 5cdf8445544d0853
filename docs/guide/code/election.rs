use std::collections::BTreeSet;

use splitbrain::{NodeId, Nothing, Outbox, Protocol, Units, data};

/// The configuration, which all nodes share.
#[data(Saved)]
struct Election {
    bug: Option<Bug>,
}

/// The bugs that later chapters turn on.
#[data(Saved)]
enum Bug {
    HalfIsEnough,
    ForgetsVote,
    NeverRetries,
}

#[data(Default)]
struct State {
    term: u64,
    voted_for: Option<NodeId>,
    votes: BTreeSet<NodeId>,
    leader: bool,
}

#[data(Saved)]
enum Message {
    RequestVote { term: u64 },
    Vote { term: u64 },
}

#[data(Saved)]
enum Timer {
    Election,
}

#[data]
enum Event {
    Elected { term: u64 },
}

impl Protocol for Election {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Nothing; // This protocol has no clients.
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        out.set_timer(Timer::Election, 1.s()..3.s());
        State::default()
    }

    fn on_timeout(&self, state: &mut State, _: Timer, out: &mut Outbox<Self>) {
        let (me, term) = (out.me(), state.term + 1);
        *state = State { term, voted_for: Some(me), votes: BTreeSet::from([me]), leader: false };
        out.broadcast(Message::RequestVote { term });
        if self.bug != Some(Bug::NeverRetries) {
            out.set_timer(Timer::Election, 1.s()..3.s());
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match msg {
            Message::RequestVote { term } => {
                if term > state.term {
                    *state = State { term, ..State::default() };
                }
                if term == state.term && state.voted_for.is_none() {
                    state.voted_for = Some(from);
                    out.send(from, Message::Vote { term });
                }
            }
            Message::Vote { term } if term == state.term && !state.leader => {
                state.votes.insert(from);
                state.leader = match self.bug {
                    Some(Bug::HalfIsEnough) => 2 * state.votes.len() >= out.cluster(),
                    _ => 2 * state.votes.len() > out.cluster(),
                };
                if state.leader {
                    out.emit(Event::Elected { term });
                }
            }
            Message::Vote { .. } => {} // The election is over.
        }
    }

    /// Returns what survives a crash: the term and the vote.
    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let voted_for = if self.bug == Some(Bug::ForgetsVote) { None } else { crashed.voted_for };
        State { term: crashed.term, voted_for, ..self.start(out) }
    }
}

use splitbrain::settings::TimerBound;
use splitbrain::{Goal, Scenario};

fn cluster(nodes: usize, timeouts: u16, bug: Option<Bug>) -> Scenario<Election> {
    Scenario::new("election", Election { bug }, nodes)
        .timer("elections", |timer| *timer == Timer::Election, TimerBound::Times(timeouts))
        .goal(Goal::node("elected", "Some node becomes leader.", |node| node.state.leader))
}

#[test]
fn a_leader_can_be_elected() {
    cluster(3, 2, None).check().assert_holds();
}

use splitbrain::{Invariant, violated};

fn one_leader() -> Invariant<Election> {
    Invariant::<Election>::nodes("one-leader", "No two leaders share a term.", |_, nodes| {
        let mut terms = BTreeSet::new();
        for node in nodes.iter().filter(|node| node.state.leader) {
            if !terms.insert(node.state.term) {
                return violated(format!("term {} has two leaders", node.state.term));
            }
        }
        Ok(())
    })
}

#[test]
fn half_of_the_votes_are_not_enough() {
    let check = |nodes, bug| cluster(nodes, 2, bug).invariant(one_leader()).check();
    check(3, None).assert_holds();
    check(3, Some(Bug::HalfIsEnough)).assert_holds();
    check(4, Some(Bug::HalfIsEnough)).assert_violates("one-leader");
}

fn terms_up_to(bound: u64) -> Invariant<Election> {
    let description = format!("No term exceeds {bound}.");
    Invariant::<Election>::node_capturing("low-terms", &description, move |_, _, node| {
        let term = node.state.term;
        if term <= bound { Ok(()) } else { violated(format!("the term is {term}")) }
    })
}

#[test]
fn two_elections_reach_term_two() {
    cluster(3, 2, None).invariant(terms_up_to(2)).explore().assert_holds();
    cluster(3, 2, None).invariant(terms_up_to(1)).explore().assert_violates("low-terms");
}

use splitbrain::invariants::Agreement;
use splitbrain::{InvariantResult, Observed};

fn observe(leaders: &mut Agreement<u64, NodeId>, observed: &Observed<'_, Election>) -> InvariantResult {
    match observed {
        Observed::Event { node, event: Event::Elected { term }, .. } => {
            leaders.agree_named("term", "leader", *term, *node)
        }
        _ => Ok(()),
    }
}

fn election_safety() -> Invariant<Election> {
    let description = "At most one leader is ever elected in a term.";
    Invariant::history("election-safety", description, Agreement::new(), observe)
}

#[test]
fn each_term_elects_at_most_one_leader() {
    cluster(3, 2, None).invariant(election_safety()).check().assert_holds();
}

use splitbrain::Verdict;

#[test]
fn a_check_without_elections_is_vacuous() {
    let checked = cluster(3, 0, None).invariant(election_safety()).check();
    assert!(matches!(checked.verdict, Verdict::Vacuous { .. }));
}

use splitbrain::testing::CheckOptions;

#[test]
fn no_violation_is_found_without_bounds() {
    let mut unbounded = cluster(3, 2, None).invariant(election_safety());
    unbounded.timers.clear();
    unbounded.check_using(&CheckOptions::new().budget(0.1)).assert_no_violation();
}

use splitbrain::Faults;

fn with_crash(bug: Option<Bug>) -> Scenario<Election> {
    cluster(3, 2, bug)
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(election_safety())
}

#[test]
fn a_vote_must_survive_a_crash() {
    with_crash(None).check().assert_holds();
    with_crash(Some(Bug::ForgetsVote)).check().assert_violates("election-safety");
}

use splitbrain::Links;

#[test]
fn duplicated_messages_are_harmless() {
    with_crash(None).links(Links::Set).check().assert_holds();
}

use std::path::Path;

#[test]
#[ignore = "run once, then commit the file"]
fn save_the_counterexample() {
    let checked = with_crash(Some(Bug::ForgetsVote)).explore();
    let path = Path::new("counterexamples/election/forgets-vote.json");
    checked.assert_violates("election-safety").save(path).unwrap();
}

use splitbrain::testing::{assert_fixed, assert_reproduces};

#[test]
fn the_forgotten_vote_stays_fixed() {
    assert_reproduces("counterexamples/election", &[with_crash(Some(Bug::ForgetsVote))]);
    assert_fixed("counterexamples/election", &[with_crash(None)]);
}

fn large(nodes: usize, bug: Option<Bug>) -> Scenario<Election> {
    cluster(nodes, 2, bug)
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE })
        .invariant(election_safety())
}

#[test]
fn six_nodes_under_random_faults() {
    large(6, None).simulate(100, 1).assert_holds();
    large(6, Some(Bug::HalfIsEnough)).simulate(100, 1).assert_violates("election-safety");
}

use splitbrain::simulate::{FaultKinds, MinAvailable, SimulationConfig};

#[test]
fn five_nodes_under_partitions() {
    let settings = SimulationConfig::default()
        .lasts(30.s(), 5.s()) // The fault phase, and the recovery phase.
        .fault_kinds(FaultKinds { partitions: true, duplication: true, ..FaultKinds::NONE })
        .keeps(MinAvailable::Majority); // A majority stays up and connected.
    large(5, None).simulation(settings).simulate(100, 1).assert_holds();
}

use splitbrain::RecoveryConfig;

fn elects_a_leader() -> Invariant<Election> {
    let description = "After faults stop, some node becomes leader.";
    Invariant::<Election>::recovers("elects-a-leader", description, RecoveryConfig::default(), |_, nodes| {
        let has_leader = nodes.iter().any(|node| node.up && node.state.leader);
        if has_leader { Ok(()) } else { violated("there is no leader") }
    })
}

#[test]
fn a_split_vote_needs_a_retry() {
    let check = |bug| cluster(3, 3, bug).invariant(elects_a_leader()).check();
    check(None).assert_holds();
    check(Some(Bug::NeverRetries)).assert_violates("elects-a-leader");
}

#[test]
fn every_run_elects_a_leader_after_its_faults() {
    let progress = Goal::event("progress", "A leader is elected.", |event| {
        matches!(event, Event::Elected { .. })
    });
    large(5, None).simulation(SimulationConfig::default().progress(progress)).simulate(100, 1).assert_holds();
}

use splitbrain::testing::WarningKind;
use splitbrain::{RandomInputs, To};

/// Each node adds up the amounts of all clients.
#[data(Saved)]
struct Account {
    random_amounts: bool,
}

impl Protocol for Account {
    type State = u64;
    type Message = u8;
    type Timer = Nothing;
    type Input = u16;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u64 {
        0
    }

    fn on_input(&self, sum: &mut u64, amount: u16, out: &mut Outbox<Self>) {
        *sum += u64::from(amount);
        out.broadcast(amount as u8);
    }

    fn on_message(&self, sum: &mut u64, _: NodeId, amount: u8, _: &mut Outbox<Self>) {
        *sum += u64::from(amount);
    }

    fn random_inputs(&self) -> Option<RandomInputs<u16>> {
        self.random_amounts.then(|| RandomInputs::new(0..1000_u16))
    }
}

fn account(random_amounts: bool, drops: u16) -> Scenario<Account> {
    Scenario::new("account", Account { random_amounts }, 2)
        .client([(To::Any, 1), (To::Any, 2)])
        .faults(Faults { drops, ..Faults::NONE })
        .goal(Goal::node("added", "Some node has both amounts.", |node| node.state >= 3))
}

#[test]
fn nothing_checks_that_amounts_arrive() {
    let checked = account(false, 1).check();
    assert!(checked.verdict.holds());
    assert!(checked.warnings().iter().any(|warning| warning.kind() == WarningKind::NoProgress));
}

fn equal_sums() -> Invariant<Account> {
    Invariant::<Account>::quiescent("equal", "The sums are equal.", |_, nodes| {
        let difference = nodes[0].state.abs_diff(nodes[1].state);
        if difference == 0 { Ok(()) } else { violated(format!("they differ by {difference}")) }
    })
}

#[test]
fn a_lost_amount_never_arrives() {
    account(false, 1).invariant(equal_sums()).check().assert_violates("equal");
    account(false, 0).invariant(equal_sums()).explore().assert_holds();
}

#[test]
fn the_smallest_amount_that_fails_is_256() {
    let checked = account(true, 0).invariant(equal_sums()).check();
    assert!(checked.assert_violates("equal").reason.starts_with("they differ by 256"));
}

use splitbrain::RawNode;

#[test]
fn a_node_votes_once_per_term() {
    let mut node = RawNode::new(Election { bug: None }, NodeId(0), 3);
    let first = node.on_message(NodeId(1), Message::RequestVote { term: 1 });
    assert_eq!(first.sent, [(NodeId(1), Message::Vote { term: 1 })]);
    let second = node.on_message(NodeId(2), Message::RequestVote { term: 1 });
    assert!(second.sent.is_empty());
}

use splitbrain::conformance::Log;

const LOG: &str = r#"
{"node":"n0","timeout":"election"}
{"node":"n0","send":"request_vote","to":"n1","term":1}
{"node":"n0","send":"request_vote","to":"n2","term":1}
{"node":"n1","receive":"request_vote","from":"n0","term":1}
{"node":"n1","send":"vote","to":"n0","term":1}
{"node":"n0","receive":"vote","from":"n1","term":1}
{"node":"n0","event":"elected","term":1}
"#;

#[test]
fn the_log_conforms_to_the_model() {
    let check = |text: &str| with_crash(None).check_log(&Log::new("log", text).always("all"));
    check(LOG).assert_conforms();

    // n2 cannot win an election that it never started.
    let wrong = format!(r#"{LOG}{{"node":"n2","event":"elected","term":1}}"#);
    assert!(matches!(check(&wrong).verdict, Verdict::Violated { .. }));
}
