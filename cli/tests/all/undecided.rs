//! The command line saves a run that leaves recovery undecided, and opens its file.

use splitbrain::catalog::{Catalog, Scenarios};
use splitbrain::*;

use super::run_cli_in;

/// Counts its attempts at a job that never ends.
#[data(Saved)]
struct Worker;

impl Protocol for Worker {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }

    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, attempts: &mut u32, (): (), out: &mut Outbox<Self>) {
        self.on_timeout(attempts, (), out);
    }

    fn on_timeout(&self, attempts: &mut u32, (): (), out: &mut Outbox<Self>) {
        *attempts += 1;
        out.set_timer((), 100.ms());
    }
}

fn catalog() -> Catalog {
    let config = RecoveryConfig::default();
    let idle = Invariant::<Worker>::recovers("idle", "The job ends.", config, |_, nodes| {
        if nodes[0].state == 0 { Ok(()) } else { violated("the job is running") }
    });
    let scenario = Scenario::new("job", Worker, 1)
        .client([(To::Node(NodeId(0)), ())])
        .timer("attempts", |_| true, settings::TimerBound::Times(1))
        .invariant(idle);
    Catalog::new().with(Scenarios::new("worker").check(scenario))
}

#[test]
fn an_undecided_run_is_saved_and_replays_as_inconclusive() {
    const CAUSE: &str = "the job is still running after 30 timeouts";
    for command in ["explore worker", "simulate worker --runs 3", "check worker"] {
        let dir = tempfile::tempdir().expect("a folder");
        let run = |arguments: &str| run_cli_in(dir.path(), "worker", &catalog(), arguments);

        let file = "DIR/worker-job-idle-undecided.json";
        let (code, out, _) = run(&format!("{command} --save DIR"));
        assert!(code == 3 && out.contains(CAUSE) && out.contains(file), "{command}: {out}");

        let (code, out, _) = run(&format!("replay {file}"));
        assert!(code == 3 && out.contains("is still undecided"), "{out}");

        let (code, out, _) = run(&format!("explain {file} --format compact"));
        assert!(code == 0 && out.contains("idle is undecided") && out.contains(CAUSE), "{out}");
    }
}

#[test]
fn the_help_and_the_error_for_a_source_file_say_how_to_check_a_model() {
    let dir = tempfile::tempdir().expect("a folder");
    for (arguments, expected) in [("--help", 0), ("check tests/lock.rs", 2)] {
        let (code, out, err) = run_cli_in(dir.path(), "worker", &catalog(), arguments);
        let text = out + &err;
        assert!(code == expected && text.contains("scenario.check().assert_holds()"), "{text}");
    }
}
