//! Plots the φ detector's suspicion over time: the same silence after different heartbeat
//! histories. `cargo run --example suspicion`

mod common;

use common::{build, trace_to_goal};
use splitbrain_models::parts::phi_accrual::{Phi, PhiAccrual, Settings};
use splitbrain_models::phi_accrual::PhiAccrualModel;

const INTRO: &str = "\
THE SUSPICION OF TWO NODES OVER TIME

Both nodes send a heartbeat every second. The first node's links have up to 30 ms of jitter, and
the second's up to 400 ms. Both lose a heartbeat at 24 s, are silent for four seconds from 28 s,
and crash at 37 s. Their detectors have the same settings: a window of 20 intervals, which
ignores intervals over 3 s. The dots mark φ = 1, 3 and 8, three possible thresholds. Each `h` is
a heartbeat.
";

const NOTES: &str = "\
Things to notice:
- There is no fixed timeout. When the heartbeat at 24 s is lost, the first node exceeds every
  threshold by 24.5 s, and the second only the lowest.
- The first detector then expects more jitter, because its window has an interval of two
  seconds. During the outage its φ is still below 8 at 29 s.
- The outage has no such effect, because it exceeds 3 s and is not sampled. Otherwise the crash
  would be detected much later. That is the bug `outage-in-window`.
- φ keeps rising while no heartbeat arrives. A direct floating-point implementation of the
  definition would be infinite from 16 on, where 1 − F rounds to 0.
";

const MODEL: &str = "\
THE DETECTOR IN A MODEL

In the model, the monitor may query its detector at any tick, and heartbeats may be delayed for
any time. This is a shortest trace with a false suspicion: the first heartbeat is late.
";

const CONCLUSION: &str =
    "This is unavoidable: with unbounded delays, no detector is both complete and accurate.";

fn main() -> Result<(), String> {
    println!("{INTRO}");
    let mut nodes = [MonitoredNode::new(30), MonitoredNode::new(400)];
    println!("{:>6}   {:<44} jitter of 400 ms", "s", "jitter of 30 ms");
    for now in (0..42_000).step_by(250) {
        let cells = nodes.each_mut().map(|node| node.render_row(now));
        if now >= 21_000 && now.is_multiple_of(500) {
            let [first, second] = cells;
            println!("{:>4}.{}   {first} {}", now / 1_000, now % 1_000 / 100, second.trim_end());
        }
    }
    println!("\n{NOTES}\n{MODEL}");
    let scenario = build(&PhiAccrualModel, "small", None, &[])?;
    let trace = trace_to_goal(&scenario, "trusted-again")?;
    println!("{}\n\n{}\n{CONCLUSION}", trace.steps_in_words().join("\n"), trace.to_text());
    Ok(())
}

/// A monitored node and its detector.
struct MonitoredNode {
    detector: PhiAccrual,
    /// The arrival times of its remaining heartbeats in milliseconds, in reverse order.
    arrivals: Vec<u64>,
    /// The number of heartbeats since the last printed row.
    heartbeats: usize,
}

impl MonitoredNode {
    /// Creates a node whose links have a uniformly random delay of up to `jitter` milliseconds.
    fn new(jitter: u64) -> MonitoredNode {
        let mut state: u64 = 2_004;
        let mut delay = || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) % (jitter + 1)
        };
        let sent = (0..=37_000).step_by(1_000).map(|sent| (sent, sent + delay()));
        let lost = |sent: u64| sent == 24_000 || (28_000..32_000).contains(&sent);
        let mut arrivals: Vec<u64> =
            sent.filter(|(sent, _)| !lost(*sent)).map(|(_, arrival)| arrival).collect();
        arrivals.reverse();
        let detector = PhiAccrual::new(Settings {
            threshold: Phi::whole(8),
            window: 20,
            first_estimate: Some(1_000),
            least_deviation: 50,
            acceptable_pause: 0,
            longest_sample: Some(3_000),
        });
        MonitoredNode { detector, arrivals, heartbeats: 0 }
    }

    /// Advances to time `now`, and returns the node's part of the row. Called every 250 ms.
    fn render_row(&mut self, now: u64) -> String {
        while let Some(arrival) = self.arrivals.pop_if(|arrival| *arrival <= now) {
            self.detector.heartbeat(arrival);
            self.heartbeats += 1;
        }
        let phi = self.detector.phi(now);
        let bar: String = (0..=32).map(|column| bar_char(column, phi)).collect();
        let heartbeats =
            if now.is_multiple_of(500) { std::mem::take(&mut self.heartbeats) } else { 0 };
        let number = if phi < Phi::whole(100) { phi.to_string() } else { "> 99".to_string() };
        format!("{:<2}{number:>5} {bar}", "h".repeat(heartbeats))
    }
}

/// Returns one character of a bar. Four characters are one unit of φ.
fn bar_char(column: u64, phi: Phi) -> char {
    if Phi(column * 250_000 + 125_000) <= phi {
        if column == 32 { '>' } else { '#' }
    } else if [4, 12, 32].contains(&column) {
        '.'
    } else {
        ' '
    }
}
