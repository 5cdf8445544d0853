//! Compares Raft reads through the log, by ReadIndex and by lease, and shows a stale read without
//! any of them.

mod common;

use common::build;
use splitbrain::engine::NoObserver;
use splitbrain::explain::{RenderedTrace, render};
use splitbrain::explore::{Limits, explore};
use splitbrain::{Act, ClientId, NodeId, Step};
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::raft::{
    Entry, Index, Input, Message, Payload, Raft, RaftExtensionsModel, Round, Term,
};

type Counter = Raft<Total>;

const N0: NodeId = NodeId(0);
const TERM: Term = Term(1);
const READER: ClientId = ClientId(1);

fn main() -> Result<(), String> {
    println!("A counter on three servers. n0 leads; the first entry of its term is committed.");
    println!("A client reads at n0. Which steps are needed before it gets a response?\n");

    let entry = Entry { term: TERM, payload: Payload::Command(read()) };
    // n2 has not received the first entry yet, and gets both.
    let first = Entry { term: TERM, payload: Payload::Noop };
    let append = |prev_index, prev_term, entries: &[Entry<Add>]| Message::Append {
        term: TERM,
        prev_index,
        prev_term,
        entries: entries.iter().cloned().collect(),
        commit: Index(1),
    };
    let to_n1 = append(Index(1), TERM, std::slice::from_ref(&entry));
    let to_n2 = append(Index(0), Term(0), &[first, entry]);
    show(
        "Through the log",
        "The read is an entry like any other: a majority writes it to disk, then it is answered.",
        "read-index",
        0,
        [
            vec![input_step(Input::Command(read()))],
            round_trips([to_n1, to_n2], Message::Appended { term: TERM, matched: Index(2) }),
        ]
        .concat(),
    )?;

    let round = Round(1);
    show(
        "By ReadIndex",
        "Nothing is written: n0 asks a majority to confirm that it is still the leader.\nThat \
         takes as many messages, but one round serves all reads that arrived before it.",
        "read-index",
        1,
        [
            vec![input_step(Input::Read(read()))],
            round_trips(
                [Message::Confirm { term: TERM, round }, Message::Confirm { term: TERM, round }],
                Message::Confirmed { term: TERM, round },
            ),
        ]
        .concat(),
    )?;

    let second_read = Request { client: ClientId(2), ..read() };
    show(
        "By lease",
        "A recent round is enough. Its responders elect no other leader for 3 ticks of their \
         clocks,\nand no clock drifts by more than 1 tick meanwhile. So for 1 tick, n0 sends \
         nothing.",
        "lease",
        2,
        vec![Step::new(N0, Act::Input { client: ClientId(2), input: Input::Read(second_read) })],
    )?;

    let scenario = build(&RaftExtensionsModel, "read-index", Some("read-no-quorum"), &[])?;
    let report = explore(&scenario, &Limits::default(), &mut NoObserver)?;
    let trace = render(&scenario, &report.found[0].trace, Some(&report.found[0].invariant));
    println!("== With none of them\n");
    println!(
        "n0 believes that it leads, and answers at once from its own state. But n2 has elected \
         n1 (steps
6 to 9), and n0 does not know it. A client adds 1 at n1 and gets its response (10 to 12). Then
n0 answers another client that the counter is 0 (13), which is a stale read. No shorter trace
has one. A ReadIndex round would have prevented it, because n2 no longer follows n0.\n"
    );
    println!("{}", trace.to_text());
    Ok(())
}

/// Prints one way to read: its cost and its steps.
fn show(
    title: &str,
    notes: &str,
    name: &str,
    mode: u64,
    steps: Vec<Step<Counter>>,
) -> Result<(), String> {
    let scenario = build(&RaftExtensionsModel, name, None, &[("by", mode)])?;
    let (_, prefix) = scenario.prefix.clone().expect("n0 leads already");
    let before = prefix.len();
    let trace: RenderedTrace = render(&scenario, &[prefix, steps].concat(), None);
    let sent: usize = trace.steps[before..].iter().map(|step| step.sends.len()).sum();
    println!("== {title}: {sent} messages\n\n{notes}\n");
    trace.steps_in_words().iter().skip(before).for_each(|line| println!("{line}"));
    println!();
    Ok(())
}

/// Returns a read, which is a command that adds zero.
fn read() -> Request<Add> {
    Request { client: READER, serial: Serial(0), command: Add { add: 0 } }
}

fn input_step(input: Input<Add>) -> Step<Counter> {
    Step::new(N0, Act::Input { client: READER, input })
}

/// Returns n0's messages to both followers, and their identical responses.
fn round_trips(calls: [Message<Total>; 2], response: Message<Total>) -> Vec<Step<Counter>> {
    let deliver = |to, from, message| Step::new(to, Act::Deliver { from, message });
    let followers = [NodeId(1), NodeId(2)].into_iter().zip(calls);
    let trips = followers
        .map(|(node, call)| [deliver(node, N0, call), deliver(N0, node, response.clone())]);
    trips.flatten().collect()
}
