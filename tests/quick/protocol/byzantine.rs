//! Byzantine nodes (`Scenario::with_byzantine`), tested on nodes that believe the first number they
//! receive.

use std::collections::BTreeSet;

use splitbrain::byzantine::{TimerOrForgery, WithByzantine, honest};
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{NoObserver, Replay, replay_all};
use splitbrain::explore::{Exploration, Limits, explore, oracle};
use splitbrain::play::Play;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{SimulationConfig, plan_of, record};
use splitbrain::{
    Act, Faults, Goal, Invariant, InvariantResult, Links, NodeId, Nodes, Outbox, Protocol,
    RecoveryConfig, Scenario, Step, To, Units, data, violated,
};
use test_support::engine::{explore_both, require, run_search};
use test_support::golden::{pin, pin_lines, pin_panic};

/// A node believes the first number that it receives, and forwards a number that it gets as input.
#[data(Saved)]
struct Credulous {
    /// Whether a node guesses a number after waiting for a second.
    guesses: bool,
}

#[data(Copy, Saved)]
struct Guess;

/// The number that a node guesses.
const GUESSED: u8 = 9;
/// A number that is deferred until the node believes something, and then replaces that belief.
const LATE: u8 = 7;

impl Protocol for Credulous {
    type State = Option<u8>;
    type Message = u8;
    type Timer = Guess;
    type Input = u8;
    type Event = u8;

    fn start(&self, out: &mut Outbox<Self>) -> Option<u8> {
        if self.guesses {
            out.set_timer(Guess, 1.s());
        }
        None
    }
    fn on_message(&self, belief: &mut Option<u8>, _: NodeId, number: u8, out: &mut Outbox<Self>) {
        if belief.is_none() || number == LATE {
            *belief = Some(number);
            out.cancel_timer(Guess);
            out.emit(number);
        }
    }
    fn on_timeout(&self, belief: &mut Option<u8>, Guess: Guess, _: &mut Outbox<Self>) {
        *belief = Some(GUESSED);
    }
    fn on_input(&self, belief: &mut Option<u8>, number: u8, out: &mut Outbox<Self>) {
        *belief = Some(number);
        out.broadcast(number);
    }
    fn defers(&self, _: NodeId, belief: &Option<u8>, _: NodeId, number: &u8) -> bool {
        *number == LATE && belief.is_none()
    }
}

type System = WithByzantine<Credulous>;

const BYZANTINE: NodeId = NodeId(0);

fn three(guesses: bool) -> Scenario<Credulous> {
    Scenario::new("credulous", Credulous { guesses }, 3)
}

/// Makes n0 Byzantine: it may send 1 and 2 to n1 and n2.
fn with_byzantine(scenario: Scenario<Credulous>) -> Scenario<System> {
    scenario.with_byzantine([(BYZANTINE, vec![1, 2])])
}

fn forge(to: u8, message: u8) -> Step<System> {
    Step::new(NodeId(to), Act::Timeout(TimerOrForgery::Lie { from: BYZANTINE, message }))
}

fn agreement() -> Invariant<System> {
    Invariant::nodes("agreement", "Honest nodes believe the same.", |_, nodes| {
        let beliefs: BTreeSet<u8> = honest(nodes).filter_map(|(_, belief)| *belief).collect();
        if beliefs.len() > 1 { violated(format!("they believe {beliefs:?}")) } else { Ok(()) }
    })
}

fn all_believe(_: &System, nodes: &Nodes<System>) -> InvariantResult {
    match honest(nodes).find(|(_, belief)| belief.is_none()) {
        Some((node, _)) => violated(format!("{node} believes nothing")),
        None => Ok(()),
    }
}

/// Explores with both of our searches, and checks that Stateright counts the same.
fn explored(scenario: &Scenario<System>) -> Exploration<System> {
    let (plain, packed) =
        explore_both(scenario, &Limits { keep_obsolete: true, ..Limits::default() });
    if packed.found.is_empty() {
        let counted = oracle::count(scenario.clone()).expect("a valid scenario");
        assert_eq!(counts(&packed), counts(&plain));
        assert_eq!(counts(&packed), (counted.states, counted.transitions as u64));
    }
    packed
}

fn counts(explored: &Exploration<System>) -> (usize, u64) {
    (explored.states, explored.transitions)
}

/// Each of two nodes believes nothing, 1 or 2, and can receive two forged messages.
#[test]
fn a_byzantine_node_sends_anything_or_nothing_to_anyone_on_all_links() {
    for links in [Links::Unordered, Links::Fifo, Links::Set] {
        let explored = explored(&with_byzantine(three(false).links(links)));
        assert_eq!(counts(&explored), (3 * 3, 9 * 4), "{links:?}");
    }
}

/// One forged message leads to four states. A second one reaches the same node in four more, or the
/// other node in four more.
#[test]
fn forged_messages_can_be_bounded() {
    for (forged, counted) in [(0, (1, 0)), (1, (1 + 4, 4)), (2, (1 + 4 + 8, 4 + 4 * 4))] {
        let scenario = with_byzantine(three(false)).max_forgeries(forged);
        assert_eq!(counts(&explored(&scenario)), counted, "{forged}");
    }
}

/// The one honest node believes nothing, or one of three numbers.
#[test]
fn a_rule_for_all_timers_does_not_silence_byzantine_nodes() {
    let all = counts(&explored(&with_byzantine(three(false))));
    let bounded = with_byzantine(three(true)).timer("guesses", |_| true, TimerBound::Times(0));
    assert_eq!(counts(&explored(&bounded)), all);
    let with_input = || with_byzantine(three(false).client([(To::Node(NodeId(1)), 5)]));
    let waiting =
        with_input().timers_wait_for("timers wait for messages in flight", |_| true, |_, _| true);
    assert_eq!(counts(&explored(&waiting)), counts(&explored(&with_input())));
}

#[test]
fn an_input_for_a_byzantine_node_is_refused() {
    let scenario = with_byzantine(three(false).client([(To::Node(BYZANTINE), 5), (To::Any, 6)]));
    pin(&explore(&scenario, &Limits::default(), &mut NoObserver).expect_err("a Byzantine node"));
}

#[test]
fn each_byzantine_node_has_its_own_messages() {
    let scenario = three(false).with_byzantine([(BYZANTINE, vec![1, 2]), (NodeId(2), vec![3])]);
    assert_eq!(counts(&explored(&scenario)), (4, 4 * 3));
}

/// Each node believes nothing, 1 or 7, and 7 only after 1.
#[test]
fn a_deferred_forged_message_is_not_received() {
    let scenario = three(false).with_byzantine([(BYZANTINE, vec![1, LATE])]);
    assert_eq!(counts(&explored(&scenario)), (3 * 3, 9 * 4));
    for (forged, belief) in [(&[LATE, 1], 1), (&[1, LATE], LATE)] {
        let state =
            replay_all(&scenario, &forged.map(|number| forge(1, number))).expect("possible");
        assert_eq!(state.world.nodes[1].state.honest(), Some(&Some(belief)));
    }
}

#[test]
fn a_byzantine_node_has_no_handlers_inputs_mailbox_or_crashes() {
    let silent = |scenario: Scenario<Credulous>| scenario.with_byzantine([(BYZANTINE, Vec::new())]);
    // Each of two nodes guesses, or has not yet.
    assert_eq!(counts(&explored(&silent(three(true)))), (4, 4));
    // One of two takes the input, and the other hears of it.
    assert_eq!(counts(&explored(&silent(three(false).client([(To::Any, 5)])))), (1 + 2 + 1, 4));
    // One of two crashes.
    let crash = Faults { crashes: 1, ..Faults::NONE };
    assert_eq!(counts(&explored(&silent(three(false).faults(crash)))), (1 + 2, 2));
}

#[test]
fn forged_messages_reach_a_restarted_node_but_not_a_crashed_one() {
    let scenario = with_byzantine(three(true));
    for again in [Act::Restart, Act::Wiped] {
        let [crash, again] = [Act::Crash, again].map(|act| Step::new(NodeId(1), act));
        assert!(replay_all(&scenario, &[crash.clone(), forge(1, 2)]).is_err());
        let trace = [forge(1, 1), crash, again, forge(1, 2)];
        let rendered = splitbrain::explain::render(&scenario, &trace, None);
        assert_eq!(rendered.steps[2].changes, ["state: Some(1) → None", "timers: + [Guess]"]);
        assert_eq!(rendered.steps[3].events, ["2"]);
    }
}

#[test]
fn the_bounds_list_the_byzantine_nodes_and_their_messages() {
    let scenario = with_byzantine(three(false).names(&["general"])).max_forgeries(3);
    pin_lines(&scenario.exploration_bounds()[2..4]);
    pin_lines(&scenario.simulation_bounds()[1..]);
}

#[test]
fn both_engines_find_two_forged_messages_and_name_their_sender() {
    let scenario = with_byzantine(three(false)).invariant(agreement());
    for checked in [scenario.explore(), scenario.simulate(100, 1)] {
        assert_eq!(checked.assert_violates("agreement").steps.len(), 2);
        let rendered = checked.render().expect("a counterexample");
        pin_lines(&rendered.nodes);
        let labels: BTreeSet<&str> = rendered.steps.iter().map(|step| &step.label[..]).collect();
        pin_lines(&Vec::from_iter(labels));
        assert_eq!(rendered.to_mermaid().matches("n0->>").count(), 2, "each has its arrow");
    }
}

#[test]
fn the_manual_shows_what_is_printed() {
    let page = include_str!("../../../docs/modelling.md");
    let scenario = with_byzantine(three(false)).invariant(agreement());
    let steps = scenario.explore().diagram().expect("a counterexample").to_text();
    assert!(page.contains(&steps), "{steps}");
}

#[test]
fn a_file_records_the_byzantine_nodes_and_replays_only_their_allowed_messages() {
    let scenario = with_byzantine(three(false)).invariant(agreement());
    let text = scenario.explore().assert_violates("agreement").to_json();
    let packed: String = text.split_whitespace().collect();
    assert!(packed.contains(r#""liars":{"n0":[1,2]}"#), "{text}");
    assert!(packed.contains(r#"{"timeout":{"lie":{"from":"n0","message":2}}}"#), "{text}");
    let file = Counterexample::<System>::parse(&text, "the file").expect("a valid file");
    assert!(matches!(file.replay(&scenario), Replay::Breaks { steps: 2, .. }));
    let consistent = three(false).with_byzantine([(BYZANTINE, vec![1])]).invariant(agreement());
    assert!(matches!(file.replay(&consistent), Replay::WentAnotherWay(_)));
    assert!(matches!(file.replay(&file.restore(consistent)), Replay::Breaks { steps: 2, .. }));
}

#[test]
fn play_offers_each_forged_message() {
    let view = Play::new(&with_byzantine(three(false)), &[]).look("");
    let steps = view.menu.next.iter().map(|next| &next.effect.moment);
    let offered: Vec<_> = steps.map(|step| (step.from, step.node, &step.subject[..])).collect();
    let from = Some(BYZANTINE.index());
    assert_eq!(offered, [(from, 1, "1"), (from, 1, "2"), (from, 2, "1"), (from, 2, "2")]);
    assert!(view.cards.iter().all(|card| card.timers.is_empty()), "{:?}", view.cards);
}

/// Forged messages would make every node believe something.
#[test]
fn recovery_does_not_depend_on_byzantine_nodes() {
    let name = "all-believe";
    let description = "All honest nodes come to believe something.";
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    for invariant in [
        Invariant::recovers(name, description, RecoveryConfig::default(), all_believe),
        Invariant::converges(name, description, 5.s(), all_believe),
    ] {
        let scenario =
            |guesses| with_byzantine(three(guesses).faults(faults)).invariant(invariant.clone());
        assert_eq!(scenario(false).explore().assert_violates(name).steps, []);
        scenario(false).simulate(100, 1).assert_violates(name);
        scenario(true).explore().assert_holds();
        scenario(true).simulate(100, 1).assert_holds();
    }
}

#[test]
fn progress_does_not_depend_on_byzantine_nodes() {
    let received = Goal::event("heard", "Somebody hears a number.", |_| true);
    let config = SimulationConfig::default().lasts(1.s(), 10.s()).progress(received);
    let scenario = three(false).simulation(config).with_byzantine([(BYZANTINE, vec![1, LATE])]);
    for run in 0..20 {
        let (outcome, _) = record(&scenario, &plan_of(&scenario, 1, run), (1, run), None);
        assert_eq!(outcome.violation.expect("no progress").invariant, "heard", "run {run}");
    }
}

#[test]
fn honest_nodes_stay_symmetric() {
    let recovers =
        Invariant::recovers("all-believe", "All do.", RecoveryConfig::default(), all_believe);
    let scenario = with_byzantine(three(true)).invariant(recovers);
    let symmetric = |nodes: [&str; 2]| {
        let limits = Limits { symmetric: nodes.map(String::from).to_vec(), ..Limits::default() };
        run_search(&scenario, &limits)
    };
    let honest = symmetric(["n1", "n2"]);
    assert!(honest.verdict.holds(), "{}", honest.verdict);
    assert_eq!(honest.states, 4 * 4, "each believes nothing, 1, 2 or its guess");
    assert!(!symmetric(["n0", "n1"]).verdict.holds());
}

#[test]
fn runs_sample_silence_single_targets_and_repetitions_and_all_replay() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let scenario = with_byzantine(three(false).faults(faults));
    let mut sampled = BTreeSet::new();
    for run in 0..100 {
        let (_, trace) = record(&scenario, &plan_of(&scenario, 1, run), (1, run), None);
        assert!(replay_all(&scenario, &trace).is_ok(), "run {run}");
        assert!(trace.iter().all(|step| step.node != BYZANTINE), "run {run}");
        let forged: Vec<_> =
            trace.iter().filter(|step| matches!(step.act, Act::Timeout(_))).collect();
        let receivers: BTreeSet<NodeId> = forged.iter().map(|step| step.node).collect();
        let repeats = BTreeSet::from_iter(&forged).len() < forged.len();
        sampled.insert((receivers.len(), repeats));
    }
    assert_eq!(sampled, [(0, false), (1, false), (1, true), (2, false), (2, true)].into());
}

/// n1 has guessed, and no other timer fires: n2 believes nothing, 1 or 2.
#[test]
fn earlier_settings_are_kept_and_treat_a_byzantine_node_as_down() {
    fn first_is_down(nodes: &Nodes<Credulous>) -> InvariantResult {
        let up: Vec<bool> = nodes.iter().map(|node| node.up).collect();
        require(up == [false, true, true], format_args!("up are {up:?}"))
    }
    let scenario = three(true)
        .timer("guesses", |_| true, TimerBound::Times(1))
        .after("n1 has guessed", vec![Step::new(NodeId(1), Act::Timeout(Guess))])
        .invariant(Invariant::nodes("of-nodes", "n0 is down.", |_, nodes| first_is_down(nodes)))
        .invariant(Invariant::world("of-worlds", "n0 is down.", |_, global| {
            first_is_down(&global.nodes)
        }))
        .goal(Goal::event("believed", "Somebody believes 2.", |number| *number == 2));
    let explored = explored(&with_byzantine(scenario));
    assert!(explored.verdict.holds(), "{}", explored.verdict);
    assert_eq!(counts(&explored), (3, 3 * 4));
}

#[test]
fn invalid_byzantine_nodes_are_reported() {
    let table: [fn(); 3] = [
        || drop(three(false).with_byzantine([(NodeId(3), vec![1])])),
        || drop(three(false).with_byzantine([(BYZANTINE, vec![1]), (BYZANTINE, vec![2])])),
        || drop(with_byzantine(three(false)).with_byzantine([(NodeId(1), vec![1])])),
    ];
    for misuse in table {
        pin_panic(misuse);
    }
}
