//! What a power failure leaves of a log, what group commit saves, and how an untruncated torn
//! record loses the records after it. `cargo run --example write_ahead_log`

mod common;

use common::build;
use splitbrain::engine::{NoObserver, replay_all};
use splitbrain::explain::render;
use splitbrain::explore::{Limits, explore};
use splitbrain::simulate::{Plan, Workload, record};
use splitbrain::{Act, ClientId, NodeId, Step, Units};
use splitbrain_models::write_ahead_log::{
    Input, Key, Server, Timer, Value, WriteAheadLog, WriteAheadLogModel,
};

const POWER_FAILURE: &str = "\
WHAT A POWER FAILURE LEAVES

Three clients write, and the power fails. The first record was synced and acknowledged, and the
sync of the other two had started. These are all the states in which the server may find its
log:

  whole records   half a one   the store after recovery";

const POWER_FAILURE_NOTES: &str = "
The acknowledged write survives in every case. Of the others, a prefix of the log survives, so
v12 never appears without v11. In the first case, possibly only the process crashed. What it
reads may not be on disk yet, so it syncs the log first.
";

const GROUP_COMMIT: &str = "\
GROUP COMMIT

A sync takes 10 to 30 ms. Each client waits for its response, and then pauses for 2 ms on
average:

  clients   writes in 10 s   syncs   writes a sync";

const GROUP_COMMIT_NOTES: &str = "
A single client needs one sync per write. Two clients alternate and share nothing. With more
clients, more writes share the next sync. No write waits for more than two syncs: the one in
progress and its own.
";

const TORN: &str = "\
A TORN RECORD THAT IS NOT TRUNCATED

With the bug `torn-tail-kept`, recovery reads up to a torn record, but appends after it.
";

const TORN_NOTES: &str = "
The second write was correctly acknowledged, because its record is complete and synced. But the
second recovery stops at the torn record before it.";

fn main() -> Result<(), String> {
    println!("{POWER_FAILURE}");
    for choice in 0..5 {
        let server = after_crash(choice)?;
        let whole = server.log.readable().count();
        let torn = choice > 2;
        let half = if torn { "cut off" } else { "-" };
        println!("  {whole:<15} {half:<12} {:?}", server.store.values);
    }
    println!("{POWER_FAILURE_NOTES}\n{GROUP_COMMIT}");
    for clients in [1, 2, 3, 6, 9] {
        println!("{}", group_commit_row(clients)?);
    }
    println!("{GROUP_COMMIT_NOTES}\n{TORN}");
    println!("{}{TORN_NOTES}", torn_tail_kept()?);
    Ok(())
}

/// Returns the server after three writes, the sync of the first of them, and a crash that leaves
/// its log in one of five ways.
fn after_crash(choice: u32) -> Result<Server, String> {
    let server = NodeId(0);
    let put = |client| {
        let key = Key(client);
        let client = ClientId(client);
        Act::Input { client, input: Input::Put(client, key, Value(10 + u32::from(key.0))) }
    };
    let mut steps: Vec<Step<WriteAheadLog>> =
        [put(0), put(1), put(2), Act::Timeout(Timer::Sync), Act::Crash]
            .into_iter()
            .map(|act| Step::new(server, act))
            .collect();
    steps.push(Step { node: server, act: Act::Restart, choices: vec![choice] });
    let scenario = build(&WriteAheadLogModel, "crash", None, &[("writes", 1), ("keys", 3)])?;
    let state = replay_all(&scenario, &steps)?;
    Ok(state.world.nodes[0].state.clone())
}

/// Returns how many writes and how many syncs there are in ten seconds without a fault.
fn group_commit_row(clients: u8) -> Result<String, String> {
    let workload = Workload { clients, think: 2.ms(), gives_up: 0, ..Workload::default() };
    let plan = Plan { workload, ..Plan::fault_free(10.s()) };
    let (_, steps) = record(&build(&WriteAheadLogModel, "storm", None, &[])?, &plan, (1, 0), None);
    let count = |predicate: fn(&Act<WriteAheadLog>) -> bool| {
        steps.iter().filter(|step| predicate(&step.act)).count()
    };
    let writes = count(|act| matches!(act, Act::Input { input: Input::Put(..), .. }));
    let syncs = count(|act| matches!(act, Act::Timeout(Timer::Sync)));
    let (whole, tenths) = (writes / syncs, writes * 10 / syncs % 10);
    Ok(format!("  {clients:<9} {writes:<16} {syncs:<7} {whole}.{tenths}"))
}

/// Returns a shortest trace that loses an acknowledged write.
fn torn_tail_kept() -> Result<String, String> {
    let scenario = build(&WriteAheadLogModel, "again", Some("torn-tail-kept"), &[])?;
    let limits = Limits { only: Some("durability".to_string()), ..Limits::default() };
    let report = explore(&scenario, &limits, &mut NoObserver)?;
    let found = report.found.first().ok_or("nothing is lost")?;
    let trace = render(&scenario, &found.trace, None);
    Ok(format!("{}\n\n{}", trace.steps_in_words().join("\n"), trace.to_text()))
}
