//! SWIM during a partition: which members declare which dead, and how all are alive again
//! afterwards. `cargo run --example membership`

mod common;

use common::{build, trace_to_goal};
use splitbrain::explain::{RenderedStep, render};
use splitbrain::simulate::{Fault, Latency, Plan, TimedFault, Workload, record};
use splitbrain::{NodeId, Units};
use splitbrain_models::swim::SwimModel;

const SUSPICION: &str = "\
A SUSPICION, AND HOW IT IS REFUTED

n0's ping to n1 is lost, and so is its request that n2 ping n1 on its behalf. n0 suspects n1,
and piggybacks the suspicion on its next ping to n2. When n0 pings n1 again, n1 learns that it
is suspected.
";

const REFUTED: &str = "\
n1 replies with incarnation 2, which overrides every rumor about incarnation 1 that is still in
flight. If n0 had not pinged n1 within the two periods of its suspicion timeout, it would have
declared n1 dead.
";

const PARTITION: &str = "\
A PARTITION, FROM START TO FINISH

For twelve seconds, n0 and n1 are partitioned from n2 and n3. Each line is a step in which a
member learned something. On the right is each member's view: `=` itself, `a` alive, `?`
suspected, `x` dead, followed by the incarnation if it is above 1.
";

const HEALED: &str = "\
Things to notice:
- The members on each side reach the same view, even if only one of them probed, because pings
  and acks carry suspicions and deaths.
- Neither side is right. SWIM shows which members are reachable, not which are running. If only
  one side may proceed, it must require a majority.
- After the partition, a member that was declared dead is pinged in its turn, learns of its
  death from that ping, and refutes it. One ping repairs that pair, and gossip does the rest.
- No stale view remains: a death in incarnation 1 cannot override a record of incarnation 2, in
  whichever order they arrive.";

fn main() -> Result<(), String> {
    let patient = build(&SwimModel, "patient", None, &[])?;
    let trace = trace_to_goal(&patient, "refutation-heard")?;
    println!("{SUSPICION}\n{}\n{REFUTED}\n\n{PARTITION}", trace.to_text());

    let simulated = build(&SwimModel, "storm", None, &[])?;
    let (outcome, steps) = record(&simulated, &plan(), (1, 0), None);
    if let Some(violation) = outcome.violation {
        return Err(violation.reason);
    }
    let mut views = Views::new();
    println!("{:>5}  {:<42} {}", "", "", views.header());
    for step in &render(&simulated, &steps, None).steps {
        if let Some(news) = views.record_step(step) {
            println!("{:>5}  {news:<42} {}", step.number, views.rows());
        }
    }
    println!("\n{HEALED}");
    Ok(())
}

/// Returns a plan that splits the members into two pairs from 2 s to 14 s.
fn plan() -> Plan {
    let split = Fault::Split(vec![NodeId(0), NodeId(1)]);
    Plan {
        latency: Latency::Uniform { least: 1.ms(), most: 5.ms() },
        workload: Workload { clients: 0, think: 1.s(), gives_up: 0, ..Workload::default() },
        faults: vec![TimedFault { at: 2.s(), lasts: 12.s(), fault: split }],
        ..Plan::fault_free(15.s())
    }
}

/// Each of four members' view of all members: a status letter and an incarnation.
struct Views([[(char, u32); 4]; 4]);

impl Views {
    fn new() -> Views {
        let view_of =
            |me: usize| std::array::from_fn(|index| (if index == me { '=' } else { 'a' }, 1));
        Views(std::array::from_fn(view_of))
    }

    /// Records a step's events and describes them in words.
    fn record_step(&mut self, step: &RenderedStep) -> Option<String> {
        let descriptions: Vec<String> =
            step.events.iter().filter_map(|event| self.record_event(step.node, event)).collect();
        (!descriptions.is_empty()).then(|| format!("n{} {}", step.node, descriptions.join(", ")))
    }

    /// Records an event such as `News(n1, suspect@1)` or `Refutes(Incarnation(2))`, and describes
    /// it.
    fn record_event(&mut self, node: usize, event: &str) -> Option<String> {
        if let Some(rest) = event.strip_prefix("Refutes(Incarnation(") {
            let incarnation = rest.trim_end_matches(')').parse().ok()?;
            self.0[node][node].1 = incarnation;
            return Some(format!("refutes as @{incarnation}"));
        }
        let (member, record) =
            event.strip_prefix("News(n")?.trim_end_matches(')').split_once(", ")?;
        let (status, incarnation) = record.split_once('@')?;
        let symbol = match status {
            "alive" => 'a',
            "suspect" => '?',
            "dead" => 'x',
            _ => '-',
        };
        self.0[node][member.parse::<usize>().ok()?] = (symbol, incarnation.parse().ok()?);
        Some(format!("n{member} {record}"))
    }

    fn header(&self) -> String {
        (0..4)
            .map(|node| format!("n{node}{}", " ".repeat(12)))
            .collect::<String>()
            .trim_end()
            .into()
    }

    fn rows(&self) -> String {
        let cell = |(symbol, incarnation): &(char, u32)| match incarnation {
            1 => format!("{symbol}  "),
            n => format!("{symbol}{n} "),
        };
        let row = |row: &[(char, u32); 4]| row.iter().map(cell).collect::<String>();
        self.0.iter().map(row).collect::<Vec<_>>().join("  ").trim_end().to_string()
    }
}
