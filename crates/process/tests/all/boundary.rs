//! What crosses between a node and its test program: values, and the CPU time that it has used.

use std::process::{Command, Stdio};

use splitbrain::{NodeId, RawNode, To, Verdict, data};
use splitbrain_process::{Host, Process, Program};
use test_support::deadline::TimedCommand;
use test_support::golden::pin;

/// JSON has `null` for both `None` and `Some(())`.
type Lossy = Option<()>;

#[data(Saved)]
enum Node {
    Configured(Lossy),
    Emits,
    Spins,
}

impl Program for Node {
    type Input = Lossy;
    type Event = Lossy;

    fn run(self, host: Host<Self>) {
        host.blocking_input();
        match self {
            Node::Configured(_) => host.emit(None),
            Node::Emits => host.emit(Some(())),
            Node::Spins => loop {
                std::hint::spin_loop();
            },
        }
    }
}

#[test]
fn a_value_that_json_changes_is_not_checked_in_place_of_the_original() {
    let check =
        |node, input| Process::scenario("lossy", node, &["a"]).client([(To::Any, input)]).explore();
    for (node, input) in [(Node::Configured(Some(())), None), (Node::Configured(None), Some(()))] {
        let verdict = check(node, input).verdict;
        let Verdict::Inconclusive { why, .. } = verdict else { panic!("{verdict}") };
        pin(&why);
    }
    let checked = check(Node::Emits, None);
    pin(&checked.assert_violates("no-panic").reason);
}

#[test]
#[ignore = "run by `the_cpu_time_of_nodes_counts_for_the_test_program`"]
fn spins_for_a_second_of_cpu_time() {
    let mut process = Process::new(Node::Spins, &["a"]);
    process.cpu_seconds(1);
    // This one is still running when the program exits.
    std::mem::forget(RawNode::new(process.clone(), NodeId(0), 1));
    RawNode::new(process, NodeId(0), 1).on_input(None);
}

#[test]
fn the_cpu_time_of_nodes_counts_for_the_test_program() {
    let child = crate::child("boundary::spins_for_a_second_of_cpu_time");
    let mut shell = Command::new("sh");
    shell.args(["-c", r#""$@" >&2; cat /proc/$$/stat"#, "sh"]).stderr(Stdio::null());
    let stat =
        shell.arg(child.get_program()).args(child.get_args()).output_in_time().unwrap().stdout;
    let stat = String::from_utf8(stat).unwrap();
    // `cutime` and `cstime`, in hundredths of a second.
    let fields = stat.rsplit_once(") ").unwrap().1.split(' ').skip(13).take(2);
    let used: u64 = fields.map(|it| it.parse::<u64>().unwrap()).sum();
    // The limit counts samples of the timer, which are inexact under load.
    assert!(used >= 50, "{stat}");
}
