//! The steps of docs/lessons/maelstrom.md. Each survives what broke the one before it.

use splitbrain_maelstrom::{Property, Report};

use crate::{assert_holds, assert_violates, test};

const LESSON: &str = include_str!("../../../../docs/lessons/maelstrom.md");
const FLAGS: &str = "-w broadcast --node-count 2 --time-limit 5";

/// Runs a command of the lesson, which is given without the common flags.
fn run(command: &str) -> Report {
    assert!(LESSON.contains(FLAGS) && LESSON.contains(&format!("try {command} ")), "{command}");
    let (file, flags) = command.split_once(' ').unwrap_or((command, ""));
    test(&format!("lesson/{file}"), &format!("{FLAGS} {flags}"))
}

#[track_caller]
fn check(passing: &str, failing: &str, property: Property) {
    assert_holds(&run(passing));
    assert_eq!(assert_violates(&run(failing), property).requests, 1);
}

#[test]
fn a_second_node_breaks_step_1() {
    check("step1.py --node-count 1", "step1.py", Property::NoLostValues);
}

#[test]
fn duplication_breaks_step_2() {
    check("step2.py", "step2.py --nemesis duplicate", Property::NoDuplicates);
}

#[test]
fn a_partition_breaks_step_3() {
    check("step3.py --nemesis duplicate", "step3.py --nemesis partition", Property::NoLostValues);
}

#[test]
fn a_kill_breaks_step_4() {
    let passing = "step4.py --nemesis partition,loss --runs 3";
    check(passing, "step4.py --nemesis kill", Property::NoLostValues);
}

#[test]
fn step_5_survives_every_fault() {
    let report = run("step5.py --nemesis duplicate,partition,loss,kill,pause,clock --runs 3");
    assert_holds(&report);
    assert!(report.faults.values().all(|times| *times > 0));
}

#[test]
fn the_code_of_the_lesson_is_that_of_its_steps() {
    for (step, block) in (1..).zip(LESSON.split("```python\n").skip(1)) {
        let code = std::fs::read_to_string(format!("lesson/step{step}.py")).unwrap();
        for line in block.lines().take_while(|line| *line != "```") {
            assert!(code.contains(line), "step {step}: {line}");
        }
    }
}
