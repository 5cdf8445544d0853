//! A table of good and bad runs for each rule. A run is a script of plain steps, without a process.
//! The table for commands is in `command.rs`.

use serde_json::{Value, json};
use splitbrain_process::Output;

use self::Outcome::{Holds, Loops, Misses, Stalls};
use super::step::Status;
use super::*;
use crate::assertion::Reader;
use crate::file::ClusterFile;
use crate::nodes::Event;
use crate::resolve::resolve;

const FILE: &str = "
    nodes = [
        { names = ['web'], command = 'true', healthcheck = 'true' },
        { names = ['worker'], command = 'true', restart = 'always' },
    ]
    clients = [
        { names = ['client'], command = 'true' },
        { names = ['other'], command = 'true', may_be_silent = true },
    ]
    faults = { kinds = ['kill'], duration = '3s' }
    checks.settle = '1s'
    checks.recovery = '6s'
";
const HISTORY: &str = "checks.linearizable = 'counter'";
const ASSERTIONS: &str = "checks.required_assertions = ['fine']";
const FINAL: &str = "final.command = 'true'";
const FINE: &str = r#""assert_type": "always", "message": "fine", "condition": true"#;

const WEB: usize = 0;
const WORKER: usize = 1;
const CLIENT: usize = 2;
const OTHER_CLIENT: usize = 3;
const TESTER: usize = 4;
/// Times are in tenths of a second.
const HEALED: u64 = 30;
const TIME_LIMIT: u64 = 100;
const NEVER: u64 = u64::MAX;

#[derive(Clone, Copy, Debug)]
struct Script {
    /// A host, and a key that is true for it.
    declaration: (&'static str, &'static str),
    is_odd: bool,
    /// When both nodes are killed.
    crash: u64,
    /// The operation at a time: its `f`, its other fields and its client.
    tries: fn(u64) -> &'static str,
    fields: fn(&str, u64) -> Value,
    client: fn(u64) -> usize,
    client_exit: u64,
    /// Whether `web` serves an operation at a time. It refuses or ignores the others.
    serves: fn(&str, u64) -> bool,
    refuses: bool,
    healthy_from: u64,
    /// The uptime and the exit code of each of the worker's processes after the kill.
    worker_exits: (u64, u8),
    /// To whom the worker sends what at a time.
    worker_sends: fn(u64) -> Option<(usize, u64)>,
    web_asks_worker: bool,
    /// Whether each operation overlaps another thread's, which the worker only greets.
    has_second_thread: bool,
    flushes: bool,
    other_assertion: &'static str,
}

const GOOD: Script = Script {
    declaration: ("", ""),
    is_odd: false,
    crash: 20,
    tries: |time| if time.is_multiple_of(2) { "add" } else { "read" },
    fields: |_, _| json!({"value": 0}),
    client: |_| CLIENT,
    client_exit: NEVER,
    serves: |_, _| true,
    refuses: false,
    healthy_from: 0,
    worker_exits: (NEVER, 0),
    worker_sends: |_| None,
    web_asks_worker: false,
    has_second_thread: false,
    flushes: true,
    other_assertion: FINE,
};

#[derive(Debug)]
enum Outcome {
    Holds,
    /// The name of a missing goal ends with this.
    Misses(&'static str),
    Stalls(Cause),
    Loops,
}

struct Run {
    audit: Audit,
    script: Script,
    time: u64,
    hosts: [Status; 5],
    has_passed: bool,
    /// When the client was stopped, and when the final check was started.
    stopped: Option<u64>,
    checked: Option<u64>,
}

impl Run {
    /// Plays a script as the simulator would.
    fn new(check: &str, script: Script) -> Run {
        let (host, key) = script.declaration;
        let hosts = FILE.replace(&format!("['{host}']"), &format!("['{host}'], {key} = true"));
        let file = ClusterFile::parse(&format!("{hosts}{check}")).unwrap();
        let rules =
            Rules { checks_health: true, requires_declarations: true, tracks_free_keys: true };
        let audit = Audit::new(resolve(&file, ".".as_ref()).unwrap(), rules);
        let hosts = [(); 5].map(|()| Status { process: Process::Running, ..Status::default() });
        let mut run =
            Run { audit, script, time: 0, hosts, has_passed: false, stopped: None, checked: None };
        let mut deadline = HEALED + TIME_LIMIT;
        while !run.has_passed && run.time < deadline {
            run.time += 1;
            run.step_nodes();
            run.step_client();
            if run.time >= HEALED && run.give_inputs(run.time == deadline) {
                deadline = run.time + TIME_LIMIT;
            }
        }
        run
    }

    fn step(&mut self, host: usize, events: Vec<Event>, send: Option<(usize, u64)>) {
        let data = send.map(|(to, number)| (to, number.to_le_bytes()));
        let has_passed = self.audit.record(&Step {
            now: Span::millis(100 * self.time),
            healed: (self.time >= HEALED).then_some(Span::millis(100 * HEALED)),
            faults: (self.time >= self.script.crash).into(),
            may_end_early: false,
            is_odd: self.script.is_odd,
            host,
            status: self.hosts[host].clone(),
            events: &Vec::from_iter(events.into_iter().map(Output::Event)),
            sends: data.iter().map(|(to, data)| (*to, &data[..])).collect(),
        });
        self.has_passed |= has_passed && self.time >= HEALED;
    }

    fn change(&mut self, host: usize, process: Process) {
        self.hosts[host].restarts += u32::from(process == Process::Waiting);
        self.hosts[host].process = process;
        self.step(host, Vec::new(), None);
    }

    fn step_nodes(&mut self) {
        let Script { crash, worker_exits: (uptime, code), .. } = self.script;
        if self.time == crash {
            for process in [Process::Crashed, Process::Waiting, Process::Running] {
                self.change(WEB, process);
                self.change(WORKER, process);
            }
        } else if self.time > crash && (self.time - crash).is_multiple_of(uptime) {
            self.hosts[WORKER].failure = (code != 0).then_some(Failure::Code(code));
            self.change(WORKER, Process::Waiting);
            self.change(WORKER, Process::Running);
        }
        self.step(WORKER, Vec::new(), (self.script.worker_sends)(self.time));
        if self.hosts[WEB].health != Health::Unchecked && self.time >= self.script.healthy_from {
            self.hosts[WEB].health = Health::Healthy;
        }
        self.hosts[WEB].flushes_assertions = Some(self.script.flushes);
        let lines = [FINE, self.script.other_assertion]
            .map(|it| format!(r#"{{"antithesis_assert": {{{it}}}}}"#));
        let request = self.script.web_asks_worker.then_some((WORKER, 0));
        self.step(WEB, Reader::new("web".into()).read(lines.concat().as_bytes()), request);
        if self.checked.is_some() {
            self.change(TESTER, Process::Ended);
        }
    }

    fn step_client(&mut self) {
        let (Script { tries, fields, client, serves, refuses, .. }, time) =
            (self.script, self.time);
        let (f, client) = (tries(time), client(time));
        let line = |kind: &str| {
            let mut line = fields(f, time);
            (line["type"], line["f"]) = (kind.into(), f.into());
            vec![Event::Operation(Operation::parse("client", line.to_string().as_bytes()).unwrap())]
        };
        if time >= self.script.client_exit {
            self.change(CLIENT, Process::Ended);
            self.change(OTHER_CLIENT, Process::Ended);
        } else if self.stopped.is_none() {
            let (is_served, failure) = (serves(f, time), if refuses { "fail" } else { "info" });
            let second = |kind: &str| {
                let line =
                    json!({"type": kind, "f": f, "value": 0, "process": 2, "node": "worker"});
                let line = Operation::parse("client", line.to_string().as_bytes());
                vec![Event::Operation(line.unwrap())]
            };
            if self.script.has_second_thread {
                self.step(client, second("invoke"), Some((WORKER, 0)));
                self.step(WORKER, Vec::new(), Some((client, 0)));
            }
            self.step(client, line("invoke"), Some((WEB, 0)));
            self.step(WEB, Vec::new(), (is_served || refuses).then_some((client, 0)));
            self.step(client, line(if is_served { "ok" } else { failure }), None);
            if self.script.has_second_thread {
                self.step(client, second(if time < 20 { "ok" } else { "info" }), None);
            }
        }
    }

    fn give_inputs(&mut self, is_time_up: bool) -> bool {
        let inputs = self.audit.advance(Span::millis(100 * self.time), Span::ZERO, is_time_up);
        for (host, input) in &inputs {
            match input {
                Control::CheckHealth => self.hosts[host.index()].health = Health::Pending(None),
                Control::Stop => self.stopped = Some(self.time),
                Control::Start { .. } => self.checked = Some(self.time),
                _ => {}
            }
        }
        !inputs.is_empty()
    }

    fn stall(&self) -> Option<Cause> {
        self.audit.violation().filter(|_| !self.has_passed).map(|(cause, _)| cause)
    }

    fn missing(&self) -> Vec<String> {
        let fixed = goals(&self.audit.cluster).into_iter();
        let fixed = fixed.map(|goal| (goal.name.to_string(), self.audit.reaches(goal.name)));
        let all = fixed.chain(self.audit.declared_goals());
        all.filter(|(_, is_reached)| !is_reached).map(|(name, _)| name).collect()
    }
}

#[track_caller]
fn expect(checks: &[&str], table: &[(Script, Outcome)]) {
    for check in checks {
        for (row, (script, expected)) in table.iter().enumerate() {
            let run = Run::new(check, *script);
            let (stall, missing) = (run.stall(), run.missing());
            let is_expected = match expected {
                Holds => stall.is_none() && missing.is_empty(),
                Misses(goal) => stall.is_none() && missing.iter().any(|it| it.ends_with(goal)),
                Stalls(cause) => stall.as_ref() == Some(cause),
                Loops => matches!(stall, Some(Cause::CrashLoop(_))),
            };
            assert!(is_expected, "{check}, row {row}: {stall:?} and {missing:?}, not {expected:?}");
        }
    }
}

#[test]
fn a_fault_must_come_between_work_and_a_check() {
    let table = [
        (GOOD, Holds),
        (Script { serves: |_, time| time > 10, ..GOOD }, Holds),
        (Script { crash: NEVER, ..GOOD }, Misses("after-fault")),
        (Script { crash: 1, ..GOOD }, Misses("after-crash")),
        (Script { serves: |_, time| time > 35, ..GOOD }, Misses("after-fault")),
        (Script { serves: |f, time| f == "read" || time > 25, ..GOOD }, Misses("after-crash")),
        (
            Script { worker_sends: |time| (time > 35).then_some((WEB, time)), ..GOOD },
            Misses("after-crash"),
        ),
        // Only the healthcheck of `web` calls the worker.
        (
            Script {
                healthy_from: 150,
                worker_sends: |it| (it == 140).then_some((WEB, 0)),
                ..GOOD
            },
            Holds,
        ),
    ];
    expect(&[HISTORY, ASSERTIONS, FINAL], &table);
    let only_login = Script {
        tries: |time| if time == 1 { "login" } else { (GOOD.tries)(time) },
        serves: |f, time| f == "login" || time > 35,
        ..GOOD
    };
    expect(&[ASSERTIONS, FINAL], &[(only_login, Misses("after-crash"))]);
    let only_reads = Script { serves: |f, _| f == "read", is_odd: true, ..GOOD };
    expect(&[FINAL], &[(only_reads, Misses("successful `add`"))]);
}

#[test]
fn each_node_must_become_healthy_before_the_final_check() {
    let slow = Script { healthy_from: 90, ..GOOD };
    let table = [(slow, Holds), (Script { healthy_from: NEVER, ..GOOD }, Stalls(Cause::Unhealthy))];
    expect(&[HISTORY, ASSERTIONS, FINAL], &table);
    assert_eq!(Run::new(FINAL, Script { is_odd: true, ..slow }).checked, Some(90));
    let replays_log = Script { serves: |_, time| !(20..80).contains(&time), is_odd: true, ..GOOD };
    assert_eq!(Run::new(FINAL, replays_log).stopped, Some(80));
}

#[test]
fn the_final_check_waits_for_a_server_that_only_other_servers_ask() {
    let worker_sends = |time| (!(20..36).contains(&time)).then_some((WEB, time));
    assert_eq!(Run::new(FINAL, Script { worker_sends, is_odd: true, ..GOOD }).stopped, Some(36));
    // It has crashed before its first answer.
    let worker_sends = |time| (time >= 36).then_some((WEB, time));
    let script = Script { worker_sends, web_asks_worker: true, is_odd: true, ..GOOD };
    assert_eq!(Run::new(FINAL, script).stopped, Some(36));
}

/// Tries each kind of operation on each of two keys. A cas expects the value that reads return.
const MIXED: Script = Script {
    tries: |time| ["add", "read", "cas"][time as usize % 3],
    fields: |f, time| {
        let value = if f == "cas" { json!([0, 0]) } else { json!(0) };
        json!({"key": time / 3 % 2, "value": value})
    },
    refuses: true,
    ..GOOD
};

#[test]
fn no_kind_of_operation_may_keep_failing() {
    let fails = |serves| (Script { serves, ..MIXED }, Stalls(Cause::Unavailable));
    let mut table = [
        (MIXED, Holds),
        fails(|f, time| time < 20 || f != "add"),
        fails(|f, time| time < 20 || f != "cas"),
    ];
    expect(&[HISTORY], &table);
    for (script, _) in &mut table {
        script.fields = |f, _| json!({"value": (MIXED.fields)(f, 0)["value"]});
    }
    expect(&[HISTORY], &table);
}

#[test]
fn no_key_may_keep_failing() {
    let transactions = Script {
        tries: |_| "txn",
        fields: |_, time| json!({"value": [["r", time % 2, 0], ["append", time % 2, 0]]}),
        ..MIXED
    };
    let cas_times_out =
        Script { serves: |_, time| time < 20 || time % 6 != 5, refuses: false, ..MIXED };
    let table = [
        (cas_times_out, Stalls(Cause::Unavailable)),
        (
            Script { serves: |_, time| time < 20 || time % 2 == 1, ..transactions },
            Stalls(Cause::Unavailable),
        ),
        // All keys fail equally often, as they do at followers or under contention.
        (Script { serves: |_, time| time % 5 == 1, ..transactions }, Holds),
    ];
    expect(&[HISTORY, ASSERTIONS, FINAL], &table);
}

#[test]
fn a_register_that_refuses_each_cas_must_declare_that() {
    let written_once = Script {
        tries: |time| if time % 2 == 1 { "cas" } else { "read" },
        // Only one of the keys is ever read.
        fields: |f, time| match f {
            "cas" => json!({"key": time % 3, "value": [null, 0]}),
            _ => json!({"key": 0, "value": 0}),
        },
        serves: |f, time| f == "read" || time < 6,
        ..MIXED
    };
    let table = [
        (written_once, Stalls(Cause::Undecided)),
        (Script { refuses: false, ..written_once }, Stalls(Cause::NoSuccess)),
        (Script { fields: MIXED.fields, ..written_once }, Stalls(Cause::NoSuccess)),
    ];
    expect(&[HISTORY], &table);
    let dead = Script { serves: |_, time| time < 20, ..written_once };
    let read_only = Script { serves: |f, time| f == "read" || time < 20, ..MIXED };
    let table = [
        (written_once, Holds),
        (dead, Stalls(Cause::NoSuccess)),
        (read_only, Stalls(Cause::NoSuccess)),
    ];
    expect(&[&format!("{HISTORY}\nchecks.may_fail = ['cas']")], &table);
}

#[test]
fn a_host_that_must_serve_does_not_hide_behind_another() {
    let both = Script {
        declaration: ("worker", "must_serve"),
        fields: |_, time| json!({"node": if time % 4 < 2 { "web" } else { "worker" }, "value": 0}),
        refuses: true,
        ..GOOD
    };
    let broken = Script { serves: |_, time| time < 20 || time % 4 < 2, ..both };
    let read_only = Script { serves: |_, time| time < 20 || time % 4 != 2, ..both };
    let never_updates = Script { serves: |_, time| time % 4 != 2, ..both };
    let table = [
        (both, Holds),
        (broken, Stalls(Cause::NotServed)),
        (read_only, Stalls(Cause::NotServed)),
        (Script { declaration: ("web", "must_serve"), ..broken }, Holds),
        (Script { declaration: ("client", "must_serve"), ..broken }, Holds),
        // It has never served anything, or has only ever served reads.
        (Script { serves: |_, time| time % 4 < 2, ..both }, Stalls(Cause::NotServed)),
        (never_updates, Stalls(Cause::NotServed)),
        // No operation names it.
        (Script { fields: GOOD.fields, ..both }, Stalls(Cause::Undecided)),
    ];
    expect(&[HISTORY, ASSERTIONS, FINAL], &table);
    expect(
        &["checks.may_fail = ['add']"],
        &[(read_only, Holds), (never_updates, Holds), (broken, Stalls(Cause::NotServed))],
    );
    expect(&[FINAL], &[(Script { client_exit: 50, ..broken }, Stalls(Cause::Undecided))]);
    expect(&["checks.may_fail = ['add', 'read']"], &[(broken, Stalls(Cause::NotServed))]);

    // The last update that the worker is asked for is that at time 26.
    let gives_up = Script {
        fields: |_, time| {
            let asks_worker = time % 4 == 3 || time % 4 == 2 && time < 30;
            json!({"node": if asks_worker { "worker" } else { "web" }, "value": 0})
        },
        ..read_only
    };
    let finishes = Script { serves: |_, time| time != 22, ..gives_up };
    expect(&[HISTORY, ASSERTIONS], &[(gives_up, Stalls(Cause::Undecided)), (finishes, Holds)]);
}

#[test]
fn a_lock_must_be_granted_at_least_once() {
    let locks = Script {
        tries: |time| if time % 3 == 0 { "acquire" } else { (GOOD.tries)(time) },
        refuses: true,
        ..GOOD
    };
    let never = Script { serves: |f, _| f != "acquire", ..locks };
    let table = [(locks, Holds), (never, Misses("successful `acquire`"))];
    expect(&[ASSERTIONS, "checks.may_fail = ['acquire']"], &table);
}

#[test]
fn a_free_key_must_be_granted_even_if_another_is() {
    // The key 1 is acquired at 18 and released at 19.
    let locks = Script {
        tries: |time| if time % 2 == 0 { "acquire" } else { "release" },
        fields: |_, time| json!({"key": time / 2 % 2}),
        crash: 21,
        refuses: true,
        ..GOOD
    };
    let free = Script { serves: |_, time| time < 20 || time / 2 % 2 == 0, ..locks };
    let held = Script { serves: |_, time| time < 19 || time / 2 % 2 == 0, ..locks };
    let cas = Script { serves: |f, time| time < 20 || f != "cas" || time / 3 % 2 == 1, ..MIXED };
    // The other key is tried first, so the run must not end at its success.
    let undecided = |script| (script, Stalls(Cause::Undecided));
    expect(&[ASSERTIONS], &[(locks, Holds), (held, Holds), undecided(free), undecided(cas)]);
    let never_granted = Script { serves: |_, time| time / 2 % 2 == 1, ..locks };
    expect(&[ASSERTIONS], &[undecided(never_granted)]);
    expect(&["checks.may_fail = ['acquire', 'cas']"], &[(free, Holds), (cas, Holds)]);
}

#[test]
fn the_success_of_one_thread_is_no_work_of_the_server_of_another() {
    let threads = Script {
        has_second_thread: true,
        fields: |_, _| json!({"node": "web", "value": 0}),
        ..GOOD
    };
    expect(&[HISTORY, ASSERTIONS], &[(Script { worker_exits: (5, 1), ..threads }, Loops)]);
}

#[test]
fn a_writer_that_has_read_only_at_its_start_need_not_read_again() {
    let client = |time| if time > 1 && time % 2 == 1 { OTHER_CLIENT } else { CLIENT };
    let split = Script {
        client: |time| if time % 4 < 2 { CLIENT } else { OTHER_CLIENT },
        serves: |_, time| [0, 3].contains(&(time % 4)),
        ..GOOD
    };
    let table = [(Script { client, ..GOOD }, Holds), (split, Stalls(Cause::NoSuccess))];
    expect(&[HISTORY, ASSERTIONS, FINAL], &table);
}

#[test]
fn a_thread_that_stops_after_a_failure_is_no_pass() {
    let finishes = Script {
        tries: |time| if [9, 21].contains(&time) { "order" } else { (GOOD.tries)(time) },
        fields: |f, _| json!({"process": f, "value": 0}),
        ..GOOD
    };
    let stops = Script { serves: |_, time| time != 21, ..finishes };
    let table = [
        (finishes, Holds),
        (stops, Stalls(Cause::Undecided)),
        // It goes on to other work, or another process takes its place.
        (Script { fields: GOOD.fields, ..stops }, Holds),
        (
            Script {
                tries: GOOD.tries,
                fields: |_, time| json!({"process": time, "value": 0}),
                ..stops
            },
            Holds,
        ),
    ];
    expect(&[HISTORY, ASSERTIONS, FINAL], &table);
}

#[test]
fn a_rare_operation_that_keeps_failing_gets_time_for_a_verdict() {
    let tries = |time: u64| if time % 30 == 9 { "order" } else { (GOOD.tries)(time) };
    let table = [
        (
            Script { tries, serves: |f, time| f != "order" || time < 20, ..GOOD },
            Stalls(Cause::Unavailable),
        ),
        (
            Script { tries, serves: |f, time| f != "order" || !(20..140).contains(&time), ..GOOD },
            Holds,
        ),
        // Other updates fail so often that all extensions leave a doubt.
        (
            Script {
                tries,
                serves: |f, time| time < 20 || f != "order" && (time < 140 || time % 10 < 4),
                ..GOOD
            },
            Stalls(Cause::Undecided),
        ),
    ];
    expect(&[ASSERTIONS, FINAL], &table);
}

#[test]
fn restarts_without_work_are_a_crash_loop() {
    let worker = |worker_exits, worker_sends| Script { worker_exits, worker_sends, ..GOOD };
    let table = [
        (worker((2, 1), |_| None), Loops),
        (worker((2, 0), |_| None), Loops),
        (worker((30, 1), |_| None), Loops),
        (worker((90, 0), |_| None), Loops),
        // It retries one request, or logs in with a new nonce.
        (worker((30, 1), |_| Some((WEB, 0))), Loops),
        (worker((5, 1), |time| Some((WEB, time))), Loops),
        // It answers only operations that fail.
        (
            Script {
                serves: |_, time| time % 5 != 1,
                ..worker((5, 1), |time| (time % 5 == 1).then_some((CLIENT, 0)))
            },
            Loops,
        ),
        // Its messages may be work, or heartbeats with a timestamp.
        (worker((15, 1), |time| Some((WEB, time))), Stalls(Cause::Undecided)),
        (worker((15, 1), |time| Some((WEB, time.min(50)))), Loops),
        // It may recycle itself, or only say goodbye.
        (worker((5, 0), |_| Some((WEB, 0))), Stalls(Cause::Undecided)),
        (worker((15, 0), |time| Some((WEB, time))), Stalls(Cause::Undecided)),
        (Script { declaration: ("worker", "may_exit"), ..worker((5, 0), |_| None) }, Holds),
        (Script { declaration: ("worker", "may_exit"), ..worker((5, 1), |_| None) }, Loops),
        (worker((5, 1), |_| Some((CLIENT, 0))), Holds),
        // It fails only until another node is back.
        (worker((5, 1), |time| (time > 80).then_some((CLIENT, 0))), Holds),
    ];
    expect(&[HISTORY, ASSERTIONS, FINAL], &table);
    let [one, two] = [1, 2].map(|code| Run::new(FINAL, worker((2, code), |_| None)).stall());
    assert_ne!(one, two);
}

#[test]
fn adding_a_check_removes_none() {
    let wedged = Script { serves: |_, time| time < 20, ..GOOD };
    let read_only = Script { serves: |f, time| f == "read" || time < 20, ..GOOD };
    let table =
        [(GOOD, Holds), (wedged, Stalls(Cause::NoSuccess)), (read_only, Stalls(Cause::NoSuccess))];
    expect(&["", HISTORY, ASSERTIONS, FINAL, &[HISTORY, ASSERTIONS, FINAL].join("\n")], &table);
    expect(&[&format!("{FINAL}\nchecks.progress = 'final'")], &[(wedged, Holds)]);
    let table = [
        (Script { client_exit: 35, ..GOOD }, Holds),
        (Script { is_odd: true, ..read_only }, Misses("after-crash")),
        (Script { client_exit: 35, ..read_only }, Misses("after-crash")),
        (Script { client_exit: 100, ..read_only }, Stalls(Cause::Undecided)),
    ];
    expect(&[FINAL], &table);
    // Nor may progress hide from the final check what the faults have left.
    assert_eq!(Run::new(FINAL, Script { is_odd: true, ..GOOD }).stopped, Some(HEALED));
}

#[test]
fn evidence_that_may_be_lost_is_no_pass() {
    let never = r#""assert_type": "sometimes", "message": "fine", "condition": false"#;
    let once = r#""assert_type": "sometimes", "message": "fine", "condition": true"#;
    let table = [
        (Script { flushes: false, ..GOOD }, Misses("flushed assertions of web")),
        (Script { other_assertion: never, ..GOOD }, Misses("`fine` (sometimes)")),
        (Script { other_assertion: once, ..GOOD }, Holds),
    ];
    expect(&[HISTORY, ASSERTIONS, FINAL], &table);
}
