//! Outlines and prefixes of an incident: a lock server forgets its grant when it restarts.

use splitbrain::explore::ExploreOptions;
use splitbrain::testing::{CheckOptions, Checked, assert_fixed, assert_fixed_with};
use splitbrain::{
    Act, Faults, Invariant, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario, Step, To,
    Units, Verdict, Waypoint, data,
};
use test_support::engine::require;
use test_support::golden::{panic_message, pin, pin_panic};

const SERVER: NodeId = NodeId(0);
const ALICE: NodeId = NodeId(1);
const BOB: NodeId = NodeId(2);

#[data(Saved)]
struct Lock {
    is_durable: bool,
}

#[data(Saved)]
enum Message {
    Acquire,
    Granted,
}

impl Protocol for Lock {
    /// On the server, whether the lock is granted. On a client, whether it holds the lock.
    type State = bool;
    type Message = Message;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = NodeId;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() != SERVER {
            out.send(SERVER, Message::Acquire);
        }
        false
    }

    fn on_message(&self, locked: &mut bool, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        if msg == Message::Acquire && !*locked {
            out.send(from, Message::Granted);
            out.emit(from);
        }
        *locked = true;
    }

    fn on_disconnect(&self, _: &mut bool, _: NodeId, _: &mut Outbox<Self>) {}

    fn restart(&self, locked: &bool, _: &mut Outbox<Self>) -> bool {
        self.is_durable && *locked
    }
}

fn lock(is_durable: bool) -> Scenario<Lock> {
    Scenario::new("lock", Lock { is_durable }, 3)
        .names(&["server", "alice", "bob"])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::nodes("mutex", "At most one client holds the lock.", |_, nodes| {
            require(!nodes[1].state || !nodes[2].state, "both hold it")
        }))
}

fn incident() -> Vec<Waypoint<Lock>> {
    vec![
        Waypoint::node("alice has the lock", ALICE, |node| node.state),
        Waypoint::crash(SERVER),
        Waypoint::message("bob's request arrives", SERVER, |from, _| from == BOB),
        Waypoint::event("bob is granted the lock", SERVER, |client| *client == BOB),
    ]
}

fn repaired(waypoints: usize) -> Scenario<Lock> {
    lock(true).outline(incident()[..waypoints].to_vec())
}

#[test]
fn an_incident_is_a_violation_and_cannot_happen_after_the_fix() {
    lock(false).outline(incident()).check().assert_violates("mutex");
    lock(true).outline(incident()).check().assert_cannot_happen("bob is granted the lock");
}

#[test]
fn a_counterexample_shows_how_far_it_follows_the_outline() {
    let diagram = |scenario: Scenario<Lock>| scenario.check().diagram().unwrap().to_text();
    let early = lock(false).outline(incident()[..2].to_vec()).waypoint("never", |_, _| false);
    let text = diagram(early.outline(incident()[2..].to_vec()));
    assert!(text.contains("this trace does not reach waypoint"), "{text}");

    let text = diagram(lock(false).outline(incident()[1..].to_vec()));
    assert!(text.contains("waypoint 1: server crashes"), "{text}");
}

#[test]
fn a_finished_search_holds_for_the_runs_of_the_outline() {
    let checked = repaired(3).check();
    checked.assert_holds();
    pin(&checked);
}

#[test]
fn an_outline_that_no_run_follows_is_vacuous() {
    for checked in [repaired(4).check(), repaired(4).explore()] {
        assert!(matches!(checked.verdict, Verdict::Vacuous { .. }), "{}", checked.verdict);
        let run = checked.facts().furthest_run.as_ref().expect("a run");
        assert_eq!(Vec::from_iter(run.reached.iter().map(|(_, steps)| *steps)), [2, 3, 5]);
        assert_eq!(run.missed.as_deref(), Some("bob is granted the lock"));
    }
    pin_panic(|| repaired(4).check().assert_no_violation());
}

#[test]
fn only_the_first_waypoint_that_fails_to_happen_is_impossible() {
    let refusal = |checked: Checked<Lock>, waypoint: &str| {
        pin(panic_message(|| checked.assert_cannot_happen(waypoint)).lines().next().unwrap());
    };
    let granted = "bob is granted the lock";
    refusal(repaired(4).check(), "bob's request arrives");
    refusal(repaired(4).check(), "bob is granted a lock");
    refusal(repaired(4).may_crash([BOB]).check(), granted);
    refusal(lock(false).outline(incident()).check(), granted);
    refusal(repaired(4).explore_using(&ExploreOptions::new().states(8)), granted);
    refusal(repaired(4).outline(incident()[3..].to_vec()).check(), granted);
}

#[test]
fn a_step_counts_once_and_before_its_events() {
    let request = || Waypoint::<Lock>::message("a request", SERVER, |_, _| true);
    let grant = || Waypoint::event("a grant", To::Any, |_| true);
    let ends = |outline| {
        let checked = lock(true).outline(outline).explore();
        let run = checked.facts().furthest_run.as_ref().expect("a run");
        Vec::from_iter(run.reached.iter().map(|(_, steps)| *steps))
    };
    assert_eq!(ends(vec![request(), grant()]), [1, 1]);
    assert_eq!(ends(vec![grant(), request()]), [1, 2]);
    assert_eq!(ends(vec![request(), request(), request()]), [1, 2]);
    assert_eq!(ends(vec![grant(), grant()]), [1]);
}

#[test]
fn a_depth_bounds_the_steps_between_waypoints() {
    repaired(3).depth(2).explore().assert_holds();

    // A restart needs a second step, too.
    let shallow = repaired(3).depth(1).faults(Faults { crashes: 1, ..Faults::NONE });
    shallow.explore().assert_cannot_happen("alice has the lock");
}

#[test]
fn an_outline_may_precede_a_wrapper() {
    repaired(4).with_tcp(0).explore().assert_cannot_happen("bob is granted the lock");
    lock(true).outline(incident()[2..].to_vec()).with_tcp(0).explore().assert_holds();
}

#[test]
fn a_byzantine_message_is_received_and_one_on_a_dead_connection_is_not() {
    let granted = Waypoint::message("bob's grant", ALICE, |from, _| from == BOB);
    let mut forged = lock(true).outline(vec![granted]);
    forged.invariants.clear();
    forged.clone().explore().assert_cannot_happen("bob's grant");
    let checked = forged.with_byzantine([(BOB, vec![Message::Granted])]).explore();
    assert_eq!(checked.facts().furthest_run.as_ref().unwrap().missed, None);

    let late = vec![
        Waypoint::event("a grant", SERVER, |client| *client == ALICE),
        Waypoint::crash(ALICE),
        Waypoint::message("it arrives", ALICE, |_, _| true),
    ];
    let scenario = lock(true).outline(late);
    scenario.explore().assert_holds();
    scenario.with_connections(0).explore().assert_cannot_happen("it arrives");
}

#[test]
fn a_waypoint_counts_on_a_step_that_leaves_the_state_constraint() {
    let unlocked = lock(true).node_constraint("unlocked", |_, _, node| !node.state);
    let checked = unlocked.outline(incident()[3..].to_vec()).explore();
    assert_eq!(checked.facts().furthest_run.as_ref().unwrap().missed, None);
}

#[test]
fn a_search_with_samples_shows_nothing_to_be_impossible() {
    #[data(Saved)]
    struct Die;
    impl Protocol for Die {
        type State = u32;
        type Message = Nothing;
        type Timer = Nothing;
        type Input = ();
        type Event = Nothing;

        fn start(&self, _: &mut Outbox<Self>) -> u32 {
            0
        }
        fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
        fn on_input(&self, eyes: &mut u32, (): (), out: &mut Outbox<Self>) {
            *eyes = 1 + out.sample(6);
        }
    }
    let scenario = Scenario::new("die", Die, 1).client([(To::Any, ())]);
    let scenario = scenario.waypoint("six", |_, nodes| nodes[0].state == 6);
    for checked in [scenario.explore(), scenario.check()] {
        assert!(panic_message(|| checked.assert_cannot_happen("six")).contains("Outbox::sample"));
    }
}

#[test]
fn a_waypoint_at_a_missing_node_or_beyond_the_budget_is_refused() {
    pin_panic(|| repaired(2).faults(Faults::NONE).check());
    pin_panic(|| lock(true).outline(vec![Waypoint::crash(NodeId(3))]).explore());
}

#[test]
fn a_prefix_that_shows_the_bug_is_a_violation() {
    let deliver = |from, to, message| Step::new(to, Act::Deliver { from, message });
    let steps = vec![
        deliver(ALICE, SERVER, Message::Acquire),
        Step::new(SERVER, Act::Crash),
        Step::new(SERVER, Act::Restart),
        deliver(BOB, SERVER, Message::Acquire),
        deliver(SERVER, ALICE, Message::Granted),
        deliver(SERVER, BOB, Message::Granted),
    ];
    let scenario = lock(false).after("the incident", steps);
    let reporting = ExploreOptions::new().report_broken_prefix();
    for checked in [scenario.check(), scenario.explore(), scenario.explore_using(&reporting)] {
        assert_eq!(checked.assert_violates("mutex").steps.len(), 6);
    }
    scenario.simulate(3, 1).assert_violates("mutex");
}

/// A combination lock, which opens after the right timers have fired in order. It remembers all
/// timeouts, so no search ends.
#[data(Saved)]
struct Safe {
    opens: bool,
}

const CODE: [u8; 12] = [3, 1, 4, 1, 5, 0, 2, 6, 5, 3, 5, 7];

impl Protocol for Safe {
    type State = Vec<u8>;
    type Message = Nothing;
    type Timer = u8;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Vec<u8> {
        (0..8).for_each(|digit| out.set_timer(digit, 1.ms()..10.s()));
        Vec::new()
    }

    fn on_message(&self, _: &mut Vec<u8>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, digits: &mut Vec<u8>, digit: u8, out: &mut Outbox<Self>) {
        if digits.len() < CODE.len() {
            digits.push(digit);
            out.set_timer(digit, 1.ms()..10.s());
        }
    }
}

/// Returns a scenario whose outline names every second digit of the code, up to `digits`.
fn safe(opens: bool, digits: usize) -> Scenario<Safe> {
    let entered = |count: usize| {
        let description = format!("{count} digits are right");
        Waypoint::<Safe>::node(&description, SERVER, move |node| node.state == CODE[..count])
    };
    Scenario::new("safe", Safe { opens }, 1)
        .outline((2..=digits).step_by(2).map(entered).collect())
        .invariant(Invariant::node("closed", "It stays closed.", |safe: &Safe, _, node| {
            require(!safe.opens || node.state != CODE, "it is open")
        }))
}

fn briefly() -> CheckOptions {
    CheckOptions::new().budget(0.01).no_warnings()
}

#[test]
fn an_outline_reaches_what_a_full_search_cannot_and_so_does_the_check_of_the_fix() {
    safe(true, 0).check_using(&briefly()).assert_no_violation();
    let checked = safe(true, 10).check_using(&briefly());
    let file = checked.assert_violates("closed");
    assert_eq!(file.steps.len(), CODE.len());

    // The replay of this file passes, so only the outline leads to the bug.
    let folder = tempfile::tempdir().unwrap();
    let mut stale = file.clone();
    stale.steps.truncate(1);
    stale.save(&folder.path().join("open.json")).unwrap();
    let fixed = |scenario| assert_fixed_with(folder.path(), &[scenario], briefly().accept_sample());
    assert!(panic_message(|| fixed(safe(true, 10))).contains("it is open"));
    fixed(safe(false, 10));
}

#[test]
fn a_fix_may_make_the_outline_impossible() {
    let folder = tempfile::tempdir().unwrap();
    let checked = lock(false).outline(incident()).check();
    checked.assert_violates("mutex").save(&folder.path().join("both.json")).unwrap();
    assert_fixed(folder.path(), &[repaired(4)]);
}

#[test]
fn a_search_that_does_not_end_is_inconclusive_and_must_have_followed_the_outline() {
    let followed = safe(false, 10).check_using(&briefly());
    assert!(matches!(followed.verdict, Verdict::Inconclusive { .. }), "{}", followed.verdict);
    followed.assert_no_violation();

    let missed = safe(false, 4).waypoint("never", |_, _| false).check_using(&briefly());
    assert!(matches!(missed.verdict, Verdict::Inconclusive { .. }), "{}", missed.verdict);
    pin_panic(|| missed.assert_no_violation());
    assert!(panic_message(|| missed.assert_cannot_happen("never")).contains("not proved"));
}

#[test]
fn liveness_is_checked_before_the_search_ends() {
    let closes =
        Invariant::recovers("closes", "It closes.", RecoveryConfig::default(), |_, nodes| {
            let digits: &Vec<u8> = &nodes[0].state;
            require(digits.len() == CODE.len() && !digits.starts_with(&CODE[..10]), "it is stuck")
        });
    let scenario = safe(false, 10).invariant(closes.despite_drift());
    scenario.check_using(&briefly().budget(0.1).no_simulation()).assert_violates("closes");
}
