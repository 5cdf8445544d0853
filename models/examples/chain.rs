//! Chain replication: repair after a crash, update latency by chain length, and how CRAQ spreads
//! queries. `cargo run --example chain`

mod common;

use common::{build, print_briefly, trace_via_waypoints};
use splitbrain::simulate::{FaultKinds, Latency, Plan, SimulationConfig, Workload, record, run};
use splitbrain::{Act, ClientId, Goal, Observed, Span, To, Units};
use splitbrain_models::chain::{Chain, ChainModel, Event, Input, Message, Request, Server, State};
use splitbrain_models::parts::machine::Serial;

const REPAIR: &str = "\
THE MIDDLE SERVER CRASHES

Of three servers, n1 is the head and n3 the tail. n2 crashes before an update reaches it. The
master removes n2, and n1 resends its unacknowledged updates to its new successor, n3:
";

const LENGTH: &str = "\
LATENCY BY CHAIN LENGTH

Every message takes 10 ms, and there are no faults. Latency is measured from when the head
accepts an update. The client's own round trip is the same for every length, and is not
included.

  servers   answered after   clean at the head after";

const LENGTH_NOTES: &str = "\
Each additional server adds a hop, but no server handles more messages: a chain trades latency
for throughput. The time until the head learns that the tail has the update matters only to
CRAQ, for queries at the head.
";

const CRAQ: &str = "\
WHO ANSWERS QUERIES

Three clients send about 600 requests to three servers, and every message takes 10 ms. In a
plain chain the tail answers every query. With CRAQ any server does, but a server with dirty
updates must first ask the tail for the committed version. That is rarer with fewer updates.

                          queries at         had to
  updates     chain     n1     n2     n3     ask the tail";

fn main() -> Result<(), String> {
    println!("{REPAIR}");
    repair()?;
    println!("{LENGTH}");
    for servers in 1..=6 {
        let answered = latency_to(servers, updated())?;
        let clean = latency_to(servers, clean_at_head())?;
        println!("  {servers:>7} {answered:>13} ms {clean:>22} ms");
    }
    println!("\n{LENGTH_NOTES}\n{CRAQ}");
    let workloads: [(&str, Requests); 3] =
        [("1 in 2", requests::<2>), ("1 in 5", requests::<5>), ("1 in 20", requests::<20>)];
    for (label, requests) in workloads {
        for apportioned in [0, 1] {
            let counts = queries(apportioned, requests)?;
            let kind = if apportioned == 1 { "CRAQ" } else { "plain" };
            let [n1, n2, n3] = counts.per_server;
            let share = 100 * counts.version_queries / (n1 + n2 + n3).max(1);
            println!("  {label:<9} {kind:>7} {n1:>6} {n2:>6} {n3:>6} {share:>14} %");
        }
    }
    println!(
        "\nA version query costs a 20 ms round trip, but the tail replies only with a number, so"
    );
    println!("CRAQ still spares the tail from serving large objects.");
    Ok(())
}

/// Prints the repair of a chain as a list of steps and as a diagram.
fn repair() -> Result<(), String> {
    let settings = [("updates", 1), ("queries", 0), ("crashes", 1)];
    let scenario = build(&ChainModel, "crash", None, &settings)?
        .waypoint("n2 is down, and only n1 has the update", |_, nodes| {
            let has_update = |index: usize| server(&nodes[index].state).history.last().0 == 1;
            !nodes[2].up && has_update(1) && !has_update(2) && !has_update(3)
        })
        .waypoint("n1 knows that the tail has it", |_, nodes| server(&nodes[1].state).clean.0 == 1);
    print_briefly(&trace_via_waypoints(&scenario)?);
    Ok(())
}

/// Returns the server at a node.
fn server(state: &State) -> &Server {
    match state {
        State::Server(server) => server,
        State::Master(_) => unreachable!("only n0 is the master"),
    }
}

/// Returns a plan without faults in which every message takes 10 ms.
fn plan(clients: u8, duration: Span) -> Plan {
    Plan {
        latency: Latency::Constant(10.ms()),
        workload: Workload { clients, think: 100.ms(), gives_up: 0, ..Workload::default() },
        ..Plan::fault_free(duration)
    }
}

/// Returns the milliseconds from an update's request to the given goal, in a chain of `servers`
/// servers. The same seed gives the same run, which ends at its goal.
fn latency_to(servers: u64, until: Goal<Chain>) -> Result<u64, String> {
    let time_to = |goal: Goal<Chain>| -> Result<u64, String> {
        let settings = [("members", servers), ("updates", 1), ("queries", 0)];
        let mut fault_free = build(&ChainModel, "small", None, &settings)?;
        *fault_free.simulation_config_mut() =
            SimulationConfig::default().lasts(Span::ZERO, 60.s()).progress(goal);
        Ok(run(&fault_free, &plan(1, Span::ZERO), 1).lasted.as_micros() / 1_000)
    };
    Ok(time_to(until)? - time_to(requested())?)
}

fn requested() -> Goal<Chain> {
    Goal::seen("asked", "An update is requested.", |_, observed| {
        matches!(observed, Observed::Input { .. })
    })
}

fn updated() -> Goal<Chain> {
    Goal::event("updated", "An update is answered.", |event| matches!(event, Event::Updated { .. }))
}

fn clean_at_head() -> Goal<Chain> {
    Goal::nodes("clean", "The head knows that the tail has it.", |_, nodes| {
        server(&nodes[1].state).clean.0 == 1
    })
}

/// The number of queries at each server, and the number of version queries to the tail.
struct QueryCounts {
    per_server: [usize; 3],
    version_queries: usize,
}

/// A generator of client requests.
type Requests = fn(&Chain, ClientId, u32) -> Option<(To, Input)>;

/// Makes one request in `EVERY` an update.
fn requests<const EVERY: u32>(_: &Chain, client: ClientId, k: u32) -> Option<(To, Input)> {
    let request = Request { client, serial: Serial(k) };
    let updates = (k + u32::from(client.0)).is_multiple_of(EVERY);
    Some((To::Any, if updates { Input::Update(request) } else { Input::Query(request) }))
}

/// Simulates three clients for twenty seconds, and counts their queries.
fn queries(apportioned: u64, requests: Requests) -> Result<QueryCounts, String> {
    let mut fault_free = build(&ChainModel, "small", None, &[("apportioned", apportioned)])?;
    let answered = fault_free.simulation_config().answered.ok_or("clients wait for answers")?;
    *fault_free.simulation_config_mut() = SimulationConfig::default()
        .lasts(20.s(), Span::ZERO)
        .fault_kinds(FaultKinds::NONE)
        .clients(3, requests)
        .answered(answered);
    let (_, steps) = record(&fault_free, &plan(3, 20.s()), (1, 0), None);
    let mut counts = QueryCounts { per_server: [0; 3], version_queries: 0 };
    for step in steps {
        match step.act {
            Act::Input { input: Input::Query(_), .. } => {
                counts.per_server[step.node.index() - 1] += 1
            }
            Act::Deliver { message: Message::AskVersion { .. }, .. } => counts.version_queries += 1,
            _ => {}
        }
    }
    Ok(counts)
}
