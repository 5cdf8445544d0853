//! Workloads: when clients send requests, which ones, and how they retry, as recorded by a desk.

use std::collections::BTreeMap;

use splitbrain::engine::replay_all;
use splitbrain::settings::Clocks;
use splitbrain::simulate::{
    Arrivals, Campaign, FaultKinds, Keys, Latency, Outcome, Plan, PlanTree, Plans, Retries,
    SampledOperation, SimulationConfig, Spacing, Workload, plan_of, record, run,
};
use splitbrain::{
    Act, ClientId, Node, NodeId, Nothing, Outbox, Protocol, Scenario, Span, To, Units, data,
};
use test_support::engine::run_campaign;
use test_support::golden::{pin, pin_case};

use proptest::strategy::ValueTree;

/// A desk that records requests, and answers after a delay or never.
#[data]
struct Desk {
    /// How long an answer takes.
    takes: Option<Span>,
    /// The number of requests that it can serve at once. It refuses any more.
    room: usize,
}

/// A request: its client, number, operation and key.
#[data(Copy)]
struct Wanted {
    client: ClientId,
    number: u32,
    operation: &'static str,
    key: u32,
}

/// The state of a desk: every request with its arrival time in milliseconds, and those in progress.
#[data(Default)]
struct Book {
    notes: Vec<(u64, Wanted)>,
    open: Vec<Wanted>,
}

impl Protocol for Desk {
    type State = Book;
    type Message = Nothing;
    type Timer = Wanted;
    type Input = Wanted;
    type Event = Wanted;

    fn start(&self, _: &mut Outbox<Self>) -> Book {
        Book::default()
    }

    fn on_message(&self, _: &mut Book, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, log: &mut Book, request: Wanted, out: &mut Outbox<Self>) {
        log.open.retain(|open| *open != request);
        out.emit(request);
    }

    fn on_input(&self, log: &mut Book, request: Wanted, out: &mut Outbox<Self>) {
        log.notes.push((out.now(), request));
        match self.takes {
            Some(Span::ZERO) => out.emit(request),
            Some(span) => {
                log.open.push(request);
                out.set_timer(request, span);
            }
            None => {}
        }
    }

    fn accepts(&self, _: NodeId, log: &Book, _: &Wanted) -> bool {
        log.open.len() < self.room
    }
}

fn request(_: &Desk, spec: &SampledOperation) -> Option<(To, Wanted)> {
    let SampledOperation { client, number, operation, key } = *spec;
    Some((To::Any, Wanted { client, number, operation, key }))
}

/// A desk for up to nine clients, which read and write ten keys and wait for answers.
fn server(delay: Option<Span>) -> Scenario<Desk> {
    let config = SimulationConfig::default()
        .lasts(10.s(), 0.s())
        .fault_kinds(FaultKinds::NONE)
        .operations(9, &["read", "write"], 10, request)
        .answered(|wanted| Some((wanted.client, wanted.number)));
    Scenario::new("desk", Desk { takes: delay, room: 99 }, 1)
        .clocks(Clocks { of: vec![NodeId(0)], until: 0, apart: 1, tick: 1.ms() })
        .simulation(config)
}

fn plan_with(workload: Workload) -> Plan {
    Plan { workload, latency: Latency::Constant(1.ms()), ..Plan::fault_free(10.s()) }
}

/// Returns the requests that reached the desk in a run, with their times, by client.
fn received(scenario: &Scenario<Desk>, plan: &Plan) -> BTreeMap<ClientId, Vec<(u64, Wanted)>> {
    assert_eq!(plan.validate_for(scenario), Ok(()), "{plan}");
    let (outcome, steps) = record(scenario, plan, (1, 0), None);
    assert_eq!(run(scenario, plan, 1), outcome, "the same whether it is recorded or not");
    let state = replay_all(scenario, &steps).expect("every recorded step happens on World");
    let node: &Node<Desk> = &state.world.nodes[0];
    let mut by_client: BTreeMap<ClientId, Vec<(u64, Wanted)>> = BTreeMap::new();
    for entry in &node.state.notes {
        by_client.entry(entry.1.client).or_default().push(*entry);
    }
    by_client
}

/// Returns the intervals between requests, in milliseconds.
fn gaps(received: &[(u64, Wanted)]) -> Vec<u64> {
    received.windows(2).map(|pair| pair[1].0 - pair[0].0).collect()
}

const CLIENT: ClientId = ClientId(0);

fn one_client() -> Workload {
    Workload { clients: 1, think: 20.ms(), ..Workload::default() }
}

#[test]
fn in_an_open_loop_requests_arrive_at_their_rate_whether_or_not_they_are_answered() {
    let constant = Arrivals::Constant { every: 50.ms(), outstanding: 3 };
    let poisson = Arrivals::Poisson { every: 50.ms(), outstanding: 9 };
    let quick = received(
        &server(Some(Span::ZERO)),
        &plan_with(Workload { arrivals: Some(constant), ..one_client() }),
    );
    assert_eq!(quick.len(), 1, "one session is enough");
    assert!(gaps(&quick[&CLIENT]).iter().all(|gap| *gap == 50));
    assert_eq!(quick[&CLIENT].len(), 199, "every 50 ms for ten seconds, from the first 50 on");
    // If the desk takes 120 ms, three requests are outstanding at a time.
    let busy = Workload { arrivals: Some(constant), think: 30.s(), ..one_client() };
    let several = received(&server(Some(120.ms())), &plan_with(busy));
    assert_eq!(several.len(), 3);
    let all: usize = several.values().map(Vec::len).sum();
    assert_eq!(all, 199, "as many");
    let sampled = received(
        &server(Some(Span::ZERO)),
        &plan_with(Workload { arrivals: Some(poisson), ..one_client() }),
    );
    let all = sampled[&CLIENT].len();
    let gaps = gaps(&sampled[&CLIENT]);
    assert!((170..230).contains(&all), "about 200, not {all}");
    let short = gaps.iter().filter(|gap| **gap < 35).count() * 100 / all;
    assert!((43..57).contains(&short), "half of the gaps are below 50 ln 2 ms, not {short} %");
}

#[test]
fn requests_queue_while_all_sessions_are_busy() {
    let arrivals = Some(Arrivals::Constant { every: 50.ms(), outstanding: 2 });
    let slow = Workload { arrivals, think: 30.s(), ..one_client() };
    let found = received(&server(Some(500.ms())), &plan_with(slow));
    for notes in found.values() {
        // The next request starts as soon as the last is answered, not at the next arrival.
        assert!(gaps(notes).iter().all(|gap| *gap == 500), "{notes:?}");
    }
    assert_eq!(found.values().map(Vec::len).sum::<usize>(), 40);
}

#[test]
fn in_a_closed_loop_think_time_starts_at_the_answer() {
    let slow = Workload { retries: Some(Retries::Same(Spacing::Fixed(5.s()))), ..one_client() };
    let found = received(&server(Some(400.ms())), &plan_with(slow));
    let gaps = gaps(&found[&CLIENT]);
    assert!(gaps.iter().all(|gap| *gap >= 400), "{gaps:?}");
    let mean = gaps.iter().sum::<u64>() / gaps.len() as u64;
    assert!((410..435).contains(&mean), "400 ms and 20 ms of thought, not {mean}");
}

#[test]
fn a_client_retries_and_gives_up_as_configured() {
    let fixed = Spacing::Fixed(100.ms());
    let backoff = Spacing::Backoff { first: 100.ms(), most: 400.ms() };
    let waits = Some(250.ms());
    for (workload, expected_gaps, numbers) in [
        (
            Workload { retries: Some(Retries::Same(fixed)), ..one_client() },
            [100, 100, 100, 100, 100],
            [0, 0, 0, 0, 0, 0],
        ),
        (
            Workload { retries: Some(Retries::Same(backoff)), ..one_client() },
            [100, 200, 400, 400, 400],
            [0, 0, 0, 0, 0, 0],
        ),
        (
            Workload { retries: Some(Retries::Anew(fixed)), gives_up: 3, ..one_client() },
            [100, 100, 100, 100, 100],
            [0, 1, 2, 3, 3, 3],
        ),
        (
            Workload { retries: Some(Retries::Never), gives_up: 200, waits, ..one_client() },
            [250, 250, 250, 250, 250],
            [0, 1, 2, 3, 4, 5],
        ),
        (
            Workload { retries: Some(Retries::Same(fixed)), gives_up: 200, waits, ..one_client() },
            [100, 100, 50, 100, 100],
            [0, 0, 0, 1, 1, 1],
        ),
        (
            Workload { retries: Some(Retries::Same(fixed)), gives_up: 1, waits, ..one_client() },
            [100, 100, 50, 100, 100],
            [0, 0, 0, 1, 1, 1],
        ),
    ] {
        let plan = plan_with(workload);
        let found = &received(&server(None), &plan)[&CLIENT];
        assert_eq!(gaps(&found[..6]), expected_gaps, "{plan}");
        let sent: Vec<u32> = found[..6].iter().map(|(_, request)| request.number).collect();
        assert_eq!(sent, numbers, "{plan}");
        let last = found.last().expect("many").1.number;
        assert!(last <= u32::from(plan.workload.gives_up), "{plan}: {last} given up");
        // A number always stands for the same operation and key, even in a retry under a new
        // number.
        let select = |(_, request): &(u64, Wanted)| (request.operation, request.key);
        let as_new = matches!(plan.workload.retries, Some(Retries::Anew(_)));
        for pair in found.windows(2).filter(|pair| as_new || pair[0].1.number == pair[1].1.number) {
            assert_eq!(select(&pair[0]), select(&pair[1]), "{plan}");
        }
    }
}

#[test]
fn a_client_without_a_timeout_gives_up_at_random() {
    let plan = plan_with(Workload { gives_up: 4, ..one_client() });
    let found = &received(&server(None), &plan)[&CLIENT];
    let last = found.last().expect("many").1.number;
    assert_eq!(last, 4, "about 500 tries");
    let first = found.iter().filter(|(_, request)| request.number == 0).count();
    assert!(first > 1, "not at once");
}

#[test]
fn a_late_answer_does_not_count_for_a_later_request() {
    // It waits 250 ms, and the answers take 400.
    let retries = Some(Retries::Never);
    let plan =
        plan_with(Workload { retries, gives_up: 200, waits: Some(250.ms()), ..one_client() });
    let found = &received(&server(Some(400.ms())), &plan)[&CLIENT];
    assert!(gaps(found).iter().all(|gap| *gap == 250), "{found:?}");
}

#[test]
fn keys_and_operations_follow_their_distribution() {
    let quick = server(Some(Span::ZERO));
    let counts = |workload: Workload, select: fn(&Wanted) -> bool| {
        let found = &received(&quick, &plan_with(workload))[&CLIENT];
        (found.iter().filter(|(_, request)| select(request)).count() * 1_000 / found.len()) as i64
    };
    let mix = |read, write| [("read".to_string(), read), ("write".to_string(), write)].into();
    type Predicate = fn(&Wanted) -> bool;
    let table: [(Workload, Predicate, i64); 7] = [
        (one_client(), |request| request.operation == "read", 500),
        (one_client(), |request| request.key < 5, 500),
        (Workload { mix: mix(9, 1), ..one_client() }, |request| request.operation == "read", 900),
        (Workload { mix: mix(0, 1), ..one_client() }, |request| request.operation == "read", 0),
        (Workload { keys: Some(Keys::One), ..one_client() }, |request| request.key == 0, 1_000),
        (
            Workload { keys: Some(Keys::Hot { of: 10, share: 800_000 }), ..one_client() },
            |request| request.key == 0,
            800,
        ),
        (
            Workload { keys: Some(Keys::Zipf { of: 4, exponent: 1_000 }), ..one_client() },
            |request| request.key == 0,
            480,
        ),
    ];
    for (workload, select, permille) in table {
        let found = counts(workload.clone(), select);
        assert!((found - permille).abs() < 60, "{workload}: {found}, not {permille}");
    }
}

#[test]
fn clients_that_do_not_wait_repeat_each_request_until_it_is_accepted() {
    let mut scenario = server(Some(200.ms()));
    scenario.protocol.room = 1;
    scenario.simulation_config_mut().answered = None;
    for arrivals in [None, Some(Arrivals::Constant { every: 50.ms(), outstanding: 1 })] {
        let found =
            &received(&scenario, &plan_with(Workload { arrivals, ..one_client() }))[&CLIENT];
        let numbers: Vec<u32> = found.iter().map(|(_, request)| request.number).collect();
        assert_eq!(numbers, (0..found.len() as u32).collect::<Vec<u32>>());
        assert!((30..50).contains(&found.len()), "one each 200 ms, not {}", found.len());
    }
}

#[test]
fn clients_stop_when_they_run_out_of_requests() {
    let mut scenario = server(Some(Span::ZERO));
    let few = |desk: &Desk, requested: &SampledOperation| {
        if requested.number < 3 { request(desk, requested) } else { None }
    };
    let config = scenario.simulation_config().clone().operations(9, &["read", "write"], 10, few);
    scenario = scenario.simulation(config);
    for arrivals in [None, Some(Arrivals::Poisson { every: 20.ms(), outstanding: 2 })] {
        let plan = plan_with(Workload { arrivals, ..one_client() });
        let found = received(&scenario, &plan);
        let max = if arrivals.is_some() { 6 } else { 3 };
        let all = found.values().map(Vec::len).sum::<usize>();
        assert!(all >= 3 && all <= max, "{found:?}");
        let requested = run(&scenario, &plan, 1).measures.asked;
        assert_eq!(requested, all as u64, "what there is not is not asked");
    }
}

#[test]
fn a_simulation_with_operations_samples_every_valid_workload_and_no_other() {
    let scenario = server(Some(5.ms()));
    let plans: Vec<Plan> = (0..200).map(|run| plan_of(&scenario, 1, run)).collect();
    let text: String = plans.iter().map(Plan::to_toml).collect();
    for part in [
        "constant = { every",
        "poisson",
        "zipf",
        "uniform",
        "hot",
        "\"one\"",
        "never",
        "same",
        "anew",
        "fixed",
        "backoff",
        "waits",
        "mix = { read = 10",
    ] {
        assert!(text.contains(part), "{part} is never sampled");
    }
    for plan in &plans {
        assert_eq!(plan.validate_for(&scenario), Ok(()), "{plan}");
    }
    assert!(plans.iter().any(|plan| plan.workload.arrivals.is_none()));
    let outstanding = |plan: &Plan| plan.workload.arrivals.map_or(1, Arrivals::outstanding);
    assert!(plans.iter().any(|plan| outstanding(plan) > 2));
}

#[test]
fn a_simulation_with_only_requests_samples_the_same_workloads_as_before() {
    let mut plain = server(Some(5.ms()));
    plain.simulation_config_mut().operations = None;
    plain = plain.clone().simulation(
        plain.simulation_config().clone().clients(9, |_, client, number| {
            Some((To::Any, Wanted { client, number, operation: "", key: 0 }))
        }),
    );
    for run in 0..20 {
        let plan = plan_of(&plain, 1, run);
        let rich = plan_of(&server(Some(5.ms())), 1, run);
        let Workload { clients, think, gives_up, .. } = plan.workload.clone();
        assert_eq!(plan.workload, Workload { clients, think, gives_up, ..Workload::default() });
        let cut = Workload { clients, think, gives_up, ..Workload::default() };
        assert_eq!(Plan { workload: cut, ..rich }, plan, "the others are sampled as before");
    }
    // An explicit plan may set everything except keys and operations.
    let arrivals = Some(Arrivals::Poisson { every: 20.ms(), outstanding: 3 });
    let found = received(&plain, &plan_with(Workload { arrivals, ..one_client() }));
    assert!(found.len() > 1, "several at a time");
}

#[test]
fn campaigns_with_workloads_are_deterministic_on_any_number_of_threads() {
    let scenario = server(Some(5.ms()));
    let campaign = Campaign { twice: true, ..Campaign::new(64, 3) };
    let digest = |campaign: &Campaign| {
        let result = run_campaign(&scenario, campaign);
        assert!(result.verdict.holds(), "{}", result.verdict);
        result.digest
    };
    assert_eq!(digest(&campaign), digest(&Campaign { threads: 3, ..campaign.clone() }));
}

#[test]
fn a_workload_that_does_not_fit_the_scenario_is_refused_with_the_valid_options() {
    let rich = server(None);
    let mut plain = server(None);
    plain.simulation_config_mut().operations = None;
    let mut scripted = plain.clone();
    let config = plain.simulation_config().clone().clients(2, |_, _, _| None);
    plain = plain.simulation(config);
    scripted.simulation_config_mut().request = None;
    let mut silent = server(None);
    silent.simulation_config_mut().answered = None;
    let three = "arrivals = { poisson = { every = \"1s\", outstanding = 4 } }";
    for (scenario, workload) in [
        (&rich, "mix = { scan = 1 }"),
        (&rich, "keys = { uniform = { of = 11 } }"),
        (&rich, three),
        (&rich, "clients = 10"),
        (&plain, "clients = 1, keys = \"one\""),
        (&plain, "clients = 1, mix = { read = 1 }"),
        (&plain, &format!("clients = 1, {three}")),
        (&scripted, three),
        (&silent, "retries = { same = { fixed = \"1s\" } }"),
        (&silent, "gives_up = 1, waits = \"1s\""),
    ] {
        let text = format!("stormy = \"9s\"\n\nworkload = {{ {workload} }}");
        let error = Plan::from_toml_for(&text, scenario).expect_err(workload);
        pin_case(&workload, &error.why);
        assert_eq!(error.line, Some(3), "{error}");
    }
    let mut crowded = server(None);
    crowded.simulation_config_mut().clients = 200;
    let many = plan_with(Workload {
        clients: 200,
        arrivals: Some(Arrivals::Poisson { every: 20.ms(), outstanding: 1 }),
        ..one_client()
    });
    let error = many.validate_for(&crowded).expect_err("no numbers for all of them");
    pin(&error.why);
}

/// A failure that needs only a key other than the first needs no open loop and no mix.
#[test]
fn shrinking_removes_the_parts_of_a_workload_that_a_failure_does_not_need() {
    let plan = plan_with(Workload {
        gives_up: 9,
        waits: Some(1.s()),
        arrivals: Some(Arrivals::Poisson { every: 20.ms(), outstanding: 2 }),
        keys: Some(Keys::Zipf { of: 10, exponent: 1_000 }),
        mix: [("read".to_string(), 3)].into(),
        retries: Some(Retries::Anew(Spacing::Fixed(1.s()))),
        ..Workload::default()
    });
    let simplest = |fails: &dyn Fn(&Outcome, &[Wanted]) -> bool| {
        let scenario = server(Some(1.ms()));
        let fails = |plan: &Plan| {
            let (outcome, steps) = record(&scenario, plan, (1, 0), None);
            let requests: Vec<Wanted> = steps
                .iter()
                .filter_map(|step| match step.act {
                    Act::Input { input, .. } => Some(input),
                    _ => None,
                })
                .collect();
            fails(&outcome, &requests)
        };
        assert!(fails(&plan));
        let mut tree = PlanTree::new(plan.clone());
        let mut more = tree.simplify();
        while more {
            more = if fails(&tree.current()) { tree.simplify() } else { tree.complicate() };
        }
        tree.current().workload
    };
    let keyed = simplest(&|_, requests| requests.iter().any(|request| request.key > 0));
    let needed =
        Workload { clients: 1, gives_up: 9, keys: plan.workload.keys, ..Workload::default() };
    assert_eq!(keyed, needed);
    let any = simplest(&|outcome, _| outcome.tally.requests > 0);
    assert_eq!(any, Workload { keys: Some(Keys::One), ..needed.clone() });
    let many = simplest(&|_, requests| requests.len() > 300);
    assert!(many.arrivals.is_some(), "{many}");
}

#[test]
fn an_explicit_plan_brings_its_workload_to_a_campaign() {
    let scenario = server(Some(Span::ZERO));
    let plan = plan_with(Workload { keys: Some(Keys::One), ..one_client() });
    let plans = Plans::Given(Box::new(plan));
    let campaign = Campaign { plans, ..Campaign::new(3, 1) };
    let result = run_campaign(&scenario, &campaign);
    assert!(result.tally.requests > 3 * 300, "{:?}", result.tally);
}
