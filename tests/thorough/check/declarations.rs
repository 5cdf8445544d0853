//! What a scenario declares must occur: its faults, its inputs, the answers that its clients await, and
//! the subjects of its properties.

use splitbrain::explore::ExploreOptions;
use splitbrain::invariants::{Linearizable, Register, RegisterOperation, RegisterOutput};
use splitbrain::report::{BudgetedFault, Missed, Reduction, Status, Subject};
use splitbrain::simulate::{Answered, SimulationConfig};
use splitbrain::testing::{CheckOptions, Checked, WarningKind};
use splitbrain::*;
use test_support::golden::{panic_message, pin, pin_case};

const CLIENT: NodeId = NodeId(0);
const SERVER: NodeId = NodeId(1);
/// No node accepts this input.
const REFUSED: u32 = 9;
/// A node accepts these inputs only before its first answer, and after its second.
const EARLY: u32 = 7;
const LATE: u32 = 8;

const DROP: Faults = Faults { drops: 1, ..Faults::NONE };

/// The client sends each request to the server, and emits the answer.
#[data(Saved, Default)]
struct Store {
    /// Whether the client keeps its requests to itself.
    is_silent: bool,
    /// If clients wait, the number that the answer to their first request has. It should be 0.
    first_answer: Option<u32>,
    has_strategy: bool,
    /// Whether the client emits only its second answer, and ignores all later ones.
    needs_two: bool,
}

impl Protocol for Store {
    /// The number of answers.
    type State = u32;
    type Message = u32;
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;

    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }

    fn accepts(&self, _: NodeId, answers: &u32, input: &u32) -> bool {
        match *input {
            EARLY => *answers == 0,
            LATE => *answers == 2,
            _ => *input != REFUSED,
        }
    }

    fn on_input(&self, _: &mut u32, number: u32, out: &mut Outbox<Self>) {
        if !self.is_silent {
            out.send(SERVER, number);
        }
    }

    fn on_message(&self, answers: &mut u32, from: NodeId, number: u32, out: &mut Outbox<Self>) {
        if out.me() == SERVER {
            return out.send(from, number);
        }
        if self.needs_two && *answers == 2 {
            return;
        }
        *answers += 1;
        if !self.needs_two || *answers == 2 {
            out.emit(number + self.first_answer.unwrap_or(0));
        }
    }

    fn awaited_answers(&self) -> Option<Answered<Self>> {
        self.first_answer?;
        Some(|number| Some((ClientId(0), *number)))
    }

    fn random_inputs(&self) -> Option<RandomInputs<u32>> {
        let inputs = RandomInputs::numbered(|_, number| number..number + 1);
        self.has_strategy.then(|| inputs.to([CLIENT]).clients(1))
    }
}

fn store(protocol: Store, script: &[u32]) -> Scenario<Store> {
    let plain = Invariant::node("plain", "It always holds.", |_, _, _| Ok(()));
    let scenario = Scenario::new("store", protocol, 2).invariant(plain);
    match script {
        [] => scenario,
        _ => scenario.client(script.iter().map(|input| (To::Node(CLIENT), *input))),
    }
}

fn silent() -> Store {
    Store { is_silent: true, ..Store::default() }
}

fn waiting(first_answer: u32) -> Store {
    Store { first_answer: Some(first_answer), ..Store::default() }
}

fn options() -> CheckOptions {
    CheckOptions::new().budget(0.002).allow("no-progress").allow("stuck-input")
}

/// Returns the results of the default check, and of the fast, the reduced and the reference search.
fn searches(scenario: &Scenario<Store>) -> [Checked<Store>; 4] {
    [
        scenario.check_using(&options()),
        scenario.explore(),
        scenario.explore_using(&ExploreOptions::new()),
        scenario.explore_using(&ExploreOptions::new().reference()),
    ]
}

fn is_vacuous(checked: &Checked<Store>) -> bool {
    matches!(checked.verdict, Verdict::Vacuous { .. })
}

fn warns(checked: &Checked<Store>) -> bool {
    checked.warnings().iter().any(|warning| warning.kind() == WarningKind::Unexercised)
}

fn statuses(checked: &Checked<Store>, property: &str) -> Vec<Status> {
    checked.rows().iter().filter(|row| row.property == property).map(|row| row.status).collect()
}

#[test]
fn a_fault_that_a_search_never_takes_makes_it_vacuous() {
    let (sending, silent) = (store(Store::default(), &[0]), store(silent(), &[0]));
    let crash = Faults { crashes: 1, ..Faults::NONE };
    let mut only_when_down = sending.clone().faults(DROP);
    only_when_down.lost_only_when_down = true;

    let cases = [
        (BudgetedFault::Drop, silent.clone().faults(DROP)),
        (BudgetedFault::Drop, only_when_down),
        (BudgetedFault::Duplicate, silent.faults(Faults { duplicates: 1, ..Faults::NONE })),
        (BudgetedFault::Crash, sending.clone().faults(crash).may_crash([])),
        (BudgetedFault::Restart, sending.clone().faults(Faults { restarts: 1, ..Faults::NONE })),
        (BudgetedFault::Restart, sending.faults(Faults { restarts: 1, ..crash }).depth(1)),
    ];
    for (fault, scenario) in cases {
        for checked in searches(&scenario) {
            assert!(is_vacuous(&checked), "{fault:?}: {checked}");
            assert_eq!(checked.facts().missed, [Missed::Fault(fault)]);
        }
    }
    pin(&store(self::silent(), &[0]).faults(DROP).check_using(&options()));
}

#[test]
fn faults_that_a_search_takes_or_soundly_leaves_out_are_covered() {
    let counted = Faults { crashes: 1, restarts: 1, wipes: 1, drops: 1, duplicates: 1 };
    let uncounted = Faults { crashes: Faults::ANY, restarts: Faults::ANY, ..DROP };
    let scenario = store(Store::default(), &[0]);

    for faults in [DROP, counted, uncounted] {
        for checked in searches(&scenario.clone().faults(faults)) {
            checked.assert_holds();
            assert!(!warns(&checked), "{checked}");
        }
    }
}

#[test]
fn a_fault_that_a_sample_has_missed_is_a_warning() {
    let missed = store(silent(), &[0]).faults(Faults { duplicates: 1, ..Faults::NONE });
    let checked = missed.simulate(20, 1);
    assert!(checked.verdict.holds() && warns(&checked), "{checked}");

    assert!(!warns(&store(Store::default(), &[0]).faults(DROP).simulate(50, 1)));
}

#[test]
fn wipes_without_a_crash_are_invalid() {
    let wipes = Faults { wipes: 1, ..Faults::NONE };
    let scenario = store(Store::default(), &[0]).faults(wipes);
    pin(&scenario.validate().unwrap_err());
    for message in [panic_message(|| scenario.check()), panic_message(|| scenario.simulate(1, 1))] {
        assert!(message.contains(&scenario.validate().unwrap_err().to_string()), "{message}");
    }

    let crashing = scenario.faults(Faults { crashes: 1, ..wipes });
    assert_eq!(crashing.validate(), Ok(()));
    assert!(crashing.may_crash([]).validate().is_err());
}

#[test]
fn an_input_that_no_node_accepts_makes_a_search_vacuous() {
    let scenario = store(Store::default(), &[0, REFUSED, 1]);
    // The guard is not what holds this input back.
    let guarded = scenario.clone().input_guard(|_, _, input| *input != 5);
    for checked in searches(&scenario).into_iter().chain(searches(&guarded)) {
        assert!(is_vacuous(&checked), "{checked}");
        assert!(matches!(checked.facts().missed[..], [Missed::Inputs { first: 1, .. }]));
    }
    pin(&scenario.explore());

    let sampled = scenario.simulate(5, 1);
    assert!(sampled.verdict.holds() && warns(&sampled), "{sampled}");
}

#[test]
fn an_input_that_a_guard_always_holds_back_is_a_warning() {
    let scenario = store(Store::default(), &[0, 1]).input_guard(|_, _, input| *input == 0);
    for checked in searches(&scenario) {
        assert!(checked.verdict.holds() && warns(&checked), "{checked}");
    }
    pin(&scenario.explore());

    assert!(!warns(&scenario.check_using(&options().allow("unexercised"))));
    panic_message(|| scenario.check_using(&options().deny_warnings()).assert_holds());
}

#[test]
fn a_client_does_not_pass_by_giving_up_every_request() {
    for (script, faults) in [(&[0, 1][..], Faults::NONE), (&[0, 1], DROP), (&[0], DROP)] {
        let [right, wrong] = [0, 1].map(|first| store(waiting(first), script).faults(faults));
        for checked in searches(&right).into_iter().chain([right.simulate(20, 1)]) {
            assert!(checked.verdict.holds() && !warns(&checked), "{checked}");
        }
        for checked in searches(&wrong) {
            assert!(is_vacuous(&checked), "{checked}");
        }
        pin_case(&format!("{script:?}, {faults}"), &wrong.explore().verdict);
    }
}

#[test]
fn the_client_of_a_strategy_does_not_pass_without_an_answer() {
    let [right, wrong] =
        [0, 1].map(|first| store(Store { has_strategy: true, ..waiting(first) }, &[]));
    right.simulate(20, 1).assert_holds();
    right.check_using(&options()).assert_holds();

    assert!(is_vacuous(&wrong.simulate(20, 1)));
    assert!(is_vacuous(&wrong.check_using(&options())));
}

fn watching() -> Invariant<Store> {
    Invariant::history("watched", "It has no state.", (), |(), _| Ok(()))
}

/// The checker cannot reach the history by the name of its type.
#[data(Default)]
struct Operations {
    history: Linearizable<Register<u32>, ClientId>,
}

fn linearizable() -> Invariant<Store> {
    Invariant::history(
        "linear",
        "Writes are atomic.",
        Operations::default(),
        |monitor, observed| match observed {
            Observed::Input { client, input, .. } => {
                monitor.history.invoke(*client, RegisterOperation::Write(**input));
                Ok(())
            }
            Observed::Event { .. } => monitor.history.respond(ClientId(0), RegisterOutput::Written),
            Observed::Crash { .. } | Observed::Restart { .. } => Ok(()),
        },
    )
}

#[test]
fn a_property_whose_subject_has_occurred_is_proved() {
    let scenario = store(Store::default(), &[0]).with_invariants([watching(), linearizable()]);
    for checked in searches(&scenario) {
        checked.assert_proves(["plain", "watched", "linear"]);
        assert!(!warns(&checked), "{checked}");
    }
    assert!(!warns(&scenario.simulate(5, 1)));
}

#[test]
fn a_property_whose_subject_never_occurs_is_not_exercised() {
    let scenario = store(silent(), &[0]).with_invariants([watching(), linearizable()]);
    for checked in searches(&scenario).into_iter().chain([scenario.simulate(5, 1)]) {
        assert!(checked.verdict.holds() && warns(&checked), "{checked}");
        assert!(statuses(&checked, "linear").iter().all(|status| *status == Status::NotExercised));
        assert!(!statuses(&checked, "watched").contains(&Status::NotExercised));
        assert!(matches!(
            checked.facts().missed[..],
            [Missed::Subject { property: "linear", subject: Subject::Operation, .. }]
        ));
        panic_message(|| checked.assert_proves(["linear"]));
    }
    pin(&scenario.explore());
}

#[test]
fn a_check_that_exercises_no_subject_is_vacuous() {
    let scenario = store(silent(), &[0]).invariant(linearizable());
    for checked in searches(&scenario).into_iter().chain([scenario.simulate(5, 1)]) {
        assert!(is_vacuous(&checked), "{checked}");
    }
    pin(&scenario.check_using(&options()));

    // A ready-made property is about more than any observation.
    let elections = properties::replicated_log::election_safety(|_: &u32| None::<u32>);
    assert!(is_vacuous(&store(Store::default(), &[0]).invariant(elections).explore()));
}

fn needing_two() -> Store {
    Store { needs_two: true, ..Store::default() }
}

#[test]
fn what_needs_a_duplicate_has_not_occurred() {
    // A search for all violations is reduced even if it is small.
    let reduced = |scenario: &Scenario<Store>| {
        scenario.explore_using(&ExploreOptions::new().all_invariants())
    };
    let elections = properties::replicated_log::election_safety(|_: &u32| Some(1));
    let scenarios = [
        store(needing_two(), &[0]).invariant(linearizable()),
        store(needing_two(), &[0]).invariant(elections),
        store(needing_two(), &[0, LATE]),
        store(Store { needs_two: true, ..waiting(0) }, &[0]),
    ];

    for scenario in scenarios {
        let checked = reduced(&scenario);
        assert!(is_vacuous(&checked), "{checked}");
        assert_eq!(checked.facts().missed, scenario.explore().facts().missed);

        let checked = reduced(&scenario.faults(Faults { duplicates: 1, ..Faults::NONE }));
        assert!(checked.verdict.holds() && !warns(&checked), "{checked}");
        assert!(matches!(checked.facts().reduction, Some(Reduction::Applied { .. })));
    }
}

#[test]
fn a_guard_is_not_blamed_for_what_a_node_refuses() {
    let scenario = store(waiting(0), &[0, EARLY]).input_guard(|_, _, _| true);
    for checked in searches(&scenario) {
        assert!(is_vacuous(&checked), "{checked}");
    }
}

#[test]
fn the_faults_and_answers_of_a_prefix_count() {
    let prefix = vec![
        Step::new(CLIENT, Act::Input { client: ClientId(0), input: 0 }),
        Step::new(SERVER, Act::Deliver { from: CLIENT, message: 0 }),
        Step::new(CLIENT, Act::Deliver { from: SERVER, message: 0 }),
        Step::new(SERVER, Act::Crash),
    ];
    let scenario = store(waiting(0), &[0, 1])
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .after("the server has answered and crashed", prefix);

    for checked in searches(&scenario).into_iter().chain([scenario.simulate(20, 1)]) {
        assert!(checked.verdict.holds() && !warns(&checked), "{checked}");
    }
}

#[test]
fn an_impossible_waypoint_may_be_what_the_check_misses() {
    let asks = || Waypoint::input("it asks", CLIENT, |input| *input == 0);
    let answered = || Waypoint::event("it is over", CLIENT, |_| true);
    let accepted = Waypoint::input("it is over", CLIENT, |input| *input == LATE);
    let cases = [
        (store(needing_two(), &[0]).invariant(linearizable()), answered()),
        (store(Store { needs_two: true, ..waiting(0) }, &[0]), answered()),
        (store(needing_two(), &[0, LATE]), accepted),
    ];

    for (scenario, last) in cases {
        let scenario = scenario.outline(vec![asks(), last]);
        scenario.explore().assert_cannot_happen("it is over");
        scenario.check_using(&options()).assert_cannot_happen("it is over");

        let restarts = scenario.faults(Faults { restarts: 1, ..Faults::NONE }).explore();
        panic_message(|| restarts.assert_cannot_happen("it is over"));
    }
}

#[test]
fn a_known_violation_hides_no_idle_subject() {
    let unanswered = Invariant::node("unanswered", "It is.", |_, _, node| match node.state {
        0 => Ok(()),
        _ => violated("it has an answer"),
    });
    let scenario =
        store(needing_two(), &[0]).with_invariants([unanswered, watching(), linearizable()]);

    let checked = scenario.check_using(&options().known_violation("unanswered", "an answer"));
    assert!(statuses(&checked, "linear").iter().all(|status| *status == Status::NotExercised));
    assert!(statuses(&checked, "watched").contains(&Status::Proved), "{checked}");
}

#[test]
fn generated_requests_may_exercise_what_a_script_does_not() {
    let load = SimulationConfig::default()
        .clients(1, |_, _, number| (number < 2).then_some((To::Node(CLIENT), 0)));
    let elections = properties::replicated_log::election_safety(|_: &u32| Some(1));
    let scenario = store(needing_two(), &[0]).invariant(elections).simulation(load);

    let checked = scenario.check_using(&options());
    checked.assert_no_violation();
    panic_message(|| checked.assert_proves(["election-safety"]));
}
