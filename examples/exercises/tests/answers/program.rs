//! Runs the grader on a solution. The grader starts its own program again for each stage, so a test
//! of this program stands in for `main`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use exercises::lab::{Counter, Log, Register};
use exercises::{Course, Options, lesson_2, lesson_8};
use serde_json::Value as Json;
use splitbrain::catalog::Catalog;
use splitbrain::data;
use test_support::deadline::TimedCommand;

use crate::bug::{self, Bug};
use crate::{paxos::Paxos, quorums::Quorums, raft::Raft, receipts::Receipts, sessions::Sessions};

/// An answer to lesson 8 that never returns once Anna has no coins. It is called by an invariant,
/// which the engine's watchdog does not see.
#[data]
struct EndlessRule;

impl lesson_8::Rules for EndlessRule {
    fn always(anna: u8, ben: u8) -> bool {
        if anna == 0 {
            loop {
                std::thread::park();
            }
        }
        anna + ben <= 10
    }

    fn at_rest(anna: u8, ben: u8) -> bool {
        anna + ben == 10
    }
}

/// A correct answer to lesson 2.
#[data]
struct HighestToken;

impl lesson_2::Fence for HighestToken {
    fn takes(memory: &mut u8, token: u8) -> bool {
        *memory = token.max(*memory);
        *memory == token
    }
}

/// An answer to lesson 2 that is correct only for the three tokens of its first stage.
#[data]
struct ThreeTokens;

impl lesson_2::Fence for ThreeTokens {
    fn takes(memory: &mut u8, token: u8) -> bool {
        *memory = token.min(3).max(*memory);
        token >= *memory
    }
}

fn course(solution: &str) -> Course {
    let course = Course::new(Catalog::new());
    match solution {
        "sessions" | "printing-sessions" => course.lab::<Counter, Sessions>(),
        "receipts" => course.lab::<Counter, Receipts>(),
        "quorums" => course.lab::<Register, Quorums>(),
        "paxos-register" => course.lab::<Register, Paxos<Register>>(),
        "raft" | "raft-read-index" => course.lab::<Log, Raft>(),
        "paxos" => course.lab::<Log, Paxos<Log>>(),
        "highest-token" => Course::new(Catalog::new().with(lesson_2::exercise::<HighestToken>())),
        "three-tokens" => Course::new(Catalog::new().with(lesson_2::exercise::<ThreeTokens>())),
        "endless-rule" => Course::new(Catalog::new().with(lesson_8::exercise::<EndlessRule>())),
        _ => panic!("there is no solution `{solution}`"),
    }
}

#[test]
#[ignore = "the other tests start it as a program"]
fn main() {
    let variable = |name| env::var(name).expect("a test has set it");
    let course = course(&variable("SOLUTION"));
    let arguments = variable("ARGUMENTS");
    let options = Options::parse(arguments.split_whitespace().map(String::from), &course);
    // The test harness prints to the standard output.
    let code = course.grade(&options.expect("valid arguments"), &mut std::io::stderr());
    std::process::exit(code.into());
}

/// The exit code and the output of the grader.
pub struct Graded {
    pub code: i32,
    pub text: String,
}

impl Graded {
    /// Returns the JSON object of the only exercise.
    pub fn json(&self) -> Json {
        let parsed = serde_json::from_str::<[Json; 1]>(&self.text);
        let [exercise] = parsed.unwrap_or_else(|error| panic!("{error}: {}", self.text));
        exercise
    }

    pub fn stages(&self) -> Vec<Json> {
        self.json()["stages"].as_array().expect("stages").clone()
    }
}

/// Returns an empty folder for the files of one run of the grader.
pub fn empty_folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("answers").join(name);
    if folder.exists() {
        fs::remove_dir_all(&folder).expect("the folder can be removed");
    }
    folder
}

pub fn run(command: &mut Command) -> Graded {
    let output = command.output_in_time().expect("the grader runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("UTF-8");
    Graded { code: output.status.code().expect("an exit code"), text }
}

pub fn grade(solution: &str, bug: Option<Bug>, arguments: &str) -> Graded {
    grade_with(Command::new(env::current_exe().expect("this program")), solution, bug, arguments)
}

#[cfg(target_os = "linux")]
pub fn grade_on_one_core(solution: &str, bug: Option<Bug>, arguments: &str) -> Graded {
    let status = fs::read_to_string("/proc/self/status").expect("the status of this process");
    let (_, cores) = status.split_once("Cpus_allowed_list:").expect("its cores");
    let first = String::from_iter(cores.trim_start().chars().take_while(char::is_ascii_digit));
    let mut command = Command::new("taskset");
    command.args(["-c", &first]).arg(env::current_exe().expect("this program"));
    grade_with(command, solution, bug, arguments)
}

fn grade_with(mut command: Command, solution: &str, bug: Option<Bug>, arguments: &str) -> Graded {
    let folder = empty_folder(&format!("{solution} {bug:?} {arguments}"));
    command
        .args(["--exact", "program::main", "--ignored", "--nocapture"])
        .stdout(std::process::Stdio::null())
        .envs([("SOLUTION", solution), ("ARGUMENTS", arguments)])
        .env("SPLITBRAIN_FOUND", folder)
        .env_remove(bug::ENV_VAR)
        .envs(bug.map(|bug| (bug::ENV_VAR, bug.name())));
    run(&mut command)
}
