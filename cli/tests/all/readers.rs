//! Files as people save them, and the limits of each reader.

use std::path::Path;

use test_support::deadline::TimedCommand;
use test_support::files::read_text;
use test_support::golden::pin_case;

use super::{CommandOutput, REPOSITORY, binary, decode};

/// The length of an error that fits in a few lines of a terminal.
const MAX_ERROR_BYTES: usize = 600;

const CHECK_LOG: &str = "check-log raft_textbook --no-save";
const PLAN: &str = "simulate raft --runs 1 --no-save --plan";
const CAMPAIGN: &str = "simulate raft --runs 1 --no-save --campaign";
const START: &str = "{\"node\":\"n0\",\"life\":\"start\"}\n";
const OPERATIONS: [&str; 3] = [
    "{\"client\":1,\"op\":\"put\",\"value\":1,\"start\":0,\"end\":1}\n",
    "{\"client\":1,\"op\":\"put\",\"value\":2,\"start\":2,\"end\":3}\n",
    "{\"client\":2,\"op\":\"get\",\"value\":2,\"start\":4,\"end\":5}\n",
];

/// Runs `command` on a file with these bytes.
fn run(command: &str, bytes: &[u8]) -> CommandOutput {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("file"), bytes).expect("a file");
    decode(binary(&format!("{command} file")).current_dir(dir.path()).output_in_time())
}

/// Returns a history in EDN that writes two strings, and then reads one.
fn edn([first, second, read]: [&[u8]; 3]) -> Vec<u8> {
    let write = |value| {
        let invoke = b"{:process 0 :type :invoke :f :write :value \"".as_slice();
        [invoke, value, b"\"}\n{:process 0 :type :ok :f :write}\n"].concat()
    };
    let start = b"{:process 1 :type :invoke :f :read}\n{:process 1 :type :ok :f :read :value \"";
    [&write(first), &write(second), start.as_slice(), read, b"\"}\n"].concat()
}

fn counterexample() -> String {
    read_text(Path::new(REPOSITORY).join("counterexamples/raft-ack-before-durable.json"))
}

fn utf_16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn histories_are_read_as_programs_write_them() {
    let timed = |date: &str, fraction: &str| {
        let dated = |line: &str| {
            (0..6).fold(line.to_string(), |line, second| {
                let time = format!("\"{date} 10:00:0{second}{fraction}\"");
                let line = line.replace(&format!("rt\":{second}"), &format!("rt\":{time}"));
                line.replace(&format!("nd\":{second}"), &format!("nd\":{time}"))
            })
        };
        OPERATIONS.map(dated).concat().into_bytes()
    };
    let marked = OPERATIONS.map(|line| format!("\u{feff}{line}")).concat();
    let events = String::from_utf8(edn([b"a", b"b", b"b"])).expect("text");
    let nemesis = "{:process :nemesis :type :info :f :kill :value #\"store\\d.*\"}\n";
    let log = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 1\n";
    for (case, bytes, code) in [
        ("joined files", marked.clone().into_bytes(), 0),
        ("joined files in UTF-16", utf_16(&marked), 0),
        ("joined files of EDN", events.replace('{', "\u{feff}{").into_bytes(), 0),
        ("joined logs", log.replace("\n1 :ok", "\n\u{feff}1 :ok").into_bytes(), 0),
        ("commas in times", timed("2026-12-18", ",125"), 0),
        ("slashes in dates", timed("2026/12/18", ""), 0),
        ("a surrogate pair", edn([b"a", br"\ud83d\ude00", "😀".as_bytes()]), 0),
        ("another surrogate pair", edn([b"a", br"\ud83d\ude00", br"\ud83d\ude01"]), 1),
        ("a regular expression", format!("{nemesis}{events}").into_bytes(), 0),
        ("a replacement character", edn(["a", "\u{fffd}", "\u{fffd}"].map(str::as_bytes)), 0),
        ("Windows-1252 outside events", [log.as_bytes(), b"Looks good! ?(\x91?`)?\n"].concat(), 2),
    ] {
        let (actual, out, err) = run("linearize", &bytes);
        assert_eq!(actual, code, "{case}: {out}{err}");
    }
}

#[test]
fn a_refusal_names_its_cause() {
    let (history, file) = (OPERATIONS.concat(), counterexample());
    // A long line makes the file large enough to be streamed.
    let long_log = format!("{START}{}\n", " ".repeat(1 << 20));
    let deep = "[".repeat(100_000);
    let closed = format!("{deep}{}", "]".repeat(deep.len()));
    let campaign = format!(r#"{{"format":"splitbrain-campaign","version":2,"campaign":{closed}}}"#);
    // The middle part has an even number of bytes, so that all of it decodes.
    let mixed = |[first, middle, last]: [&str; 3]| {
        let blank = " ".repeat(middle.len() % 2);
        [utf_16(&format!("\u{feff}{first}")), format!("{blank}{middle}").into(), utf_16(last)]
            .concat()
    };
    let events = ["- 0 :invoke :read nil\n", "- 0 :ok :read 2\n", "INFO - 1 :invoke :read nil\n"];
    let spaced = START.replace('{', "{ ");
    let composed = ["n0", "n1", "n2"].map(|it| format!("{it}  | {}", spaced.replace("n0", it)));
    let cases: Vec<(&str, &str, Vec<u8>)> = vec![
        ("two encodings", "linearize", edn([b"\xE9", b"\xC3\xA9", b"\xE9"])),
        ("UTF-8 within events in UTF-16", "linearize", mixed(events)),
        ("UTF-8 within JSON in UTF-16", "linearize", mixed(OPERATIONS)),
        ("UTF-8 within a log in UTF-16", CHECK_LOG, mixed(composed.each_ref().map(String::as_str))),
        ("Shift JIS", "linearize", edn([b"a", b"\x95\x5C", b"\x95\x5C"])),
        ("Latin-1 in an event of a log", "linearize", b"a\n0 :invoke :write \"\xE9\"".into()),
        ("Latin-1 in transactions", "check-isolation", edn([b"a", b"\xE9", b"a"])),
        ("Latin-1 in a log", CHECK_LOG, [START.as_bytes(), b"\xE9"].concat()),
        ("Latin-1 in a streamed log", CHECK_LOG, [long_log.as_bytes(), b"\xE9"].concat()),
        ("Latin-1 in a plan", PLAN, b"\n# caf\xE9".into()),
        ("half a character of UTF-16", "replay", [b"\xFF\xFE", &utf_16("{\n")[..], b"}"].concat()),
        ("gzip", "replay", b"\x1F\x8B\x08".into()),
        ("a history in UTF-16 without a mark", "linearize", utf_16(&history)),
        ("a log in UTF-16 without a mark", CHECK_LOG, utf_16(START)),
        ("a run in UTF-16 without a mark", "replay", utf_16("{}")),
        ("a plan in UTF-16 without a mark", PLAN, utf_16("duration = \"1s\"")),
        ("CSV", "linearize", b"client,op,value,start,end\n1,put,1,0,1\n".into()),
        ("CSV with quotes", "linearize", b"\"client\",\"op\",\"value\"\n1,\"put\",1\n".into()),
        ("a comment before a history", "linearize", format!("// a\n{history}").into()),
        ("a comment in a history", "linearize", format!("{history}// a").into()),
        ("a comment in a run", "replay", file.replacen('\n', " // a\n", 1).into()),
        ("NaN in a history", "linearize", history.replace(":2,\"s", ":NaN,\"s").into()),
        ("NaN in a log", CHECK_LOG, br#"{"node":"n0","state":NaN}"#.into()),
        ("a deep history", "linearize", deep.clone().into()),
        ("a deep log", CHECK_LOG, format!("{{\"state\":{deep}").into()),
        ("a deep campaign", CAMPAIGN, campaign.into()),
        ("a deep plan", PLAN, format!("faults = {deep}").into()),
    ];
    for (case, command, bytes) in cases {
        let (code, out, err) = run(command, &bytes);
        assert_eq!(code, 2, "{case}: {out}{err}");
        pin_case(&case, &err);
    }
}

#[test]
#[ignore = "slow"]
fn an_error_quotes_little_of_a_long_word() {
    let (word, file) = ("a".repeat(200_000), counterexample());
    let with_word = |field: &str| {
        let start = format!("\"{field}\": \"");
        file.replacen(&start, &format!("{start}{word}"), 1)
    };
    for (command, text) in [
        ("linearize", word.clone()),
        ("linearize", OPERATIONS[0].replace("put", &word)),
        ("check-isolation", word.clone()),
        (CHECK_LOG, START.replace("n0", &word)),
        (CHECK_LOG, START.replace("start", &word)),
        (PLAN, format!("{word} = 1")),
        (PLAN, format!("duration = \"{word}\"")),
        (PLAN, format!("[[faults]]\nat = \"1s\"\nfault = {{ crash = \"{word}\" }}")),
        (CAMPAIGN, format!("{{\"format\":\"{word}\"}}")),
        ("replay", with_word("format")),
        ("replay", with_word("model")),
        ("replay", with_word("scenario")),
        ("replay", with_word("links")),
        ("replay", file.replacen("nodes\": ", &format!("{word}\": "), 1)),
    ] {
        let (code, _, err) = run(command, text.as_bytes());
        let start = &text[..40];
        assert_eq!(code, 2, "{command}: {start}");
        assert!(err.len() <= MAX_ERROR_BYTES, "{command}: {start}: {} bytes", err.len());
    }
}

/// Generated files, which are read with little memory and time.
#[cfg(target_os = "linux")]
mod large {
    use std::fs::{File, write};
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    /// Runs a command with `megabytes` of memory and a minute of CPU time, and pins its output.
    fn capped(dir: &Path, megabytes: u32, arguments: &str, expected: u8) {
        let limits = format!("ulimit -d {megabytes}000; ulimit -t 60");
        let script = format!(r#"{limits}; exec "$0" {arguments} --no-progress"#);
        let (code, out, err) = crate::run_script(dir, &script);
        assert_eq!(code, expected, "{arguments}: {out}{err}");
        pin_case(&arguments, &(out + &err));
    }

    /// Returns records of a history in EDN and in JSON, and of a log, with a list of `length` items.
    fn lists(length: usize) -> [String; 3] {
        let list = "1,".repeat(length);
        [
            format!("{{:process 0 :type :invoke :f :write :value [{list}1]}}\n"),
            format!(r#"{{"process":0,"type":"invoke","f":"write","value":[{list}1]}}"#),
            format!(r#"{{"node":"n0","life":"start","state":{{"log":[{list}1]}}}}"#),
        ]
    }

    #[test]
    fn a_file_beyond_its_limit_is_not_read() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = File::create(dir.path().join("file")).expect("a file");
        file.set_len(17 << 30).expect("a sparse file");
        for command in ["linearize", "check-isolation", CHECK_LOG, "replay", PLAN, CAMPAIGN] {
            capped(dir.path(), 100, &format!("{command} file"), 2);
        }
        capped(dir.path(), 100, &format!("{PLAN} - < file"), 2);
    }

    #[test]
    #[ignore = "slow"]
    fn a_record_beyond_its_limit_is_refused() {
        let dir = tempfile::tempdir().expect("a folder");
        let [edn, json, log] = lists(10_000_000);
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(edn.as_bytes()).expect("memory");
        let ones = "1,".repeat(9 << 20);
        let campaign = format!(r#"{{"format":"splitbrain-campaign","campaign":[{ones}1]}}"#);
        let run = counterexample().replacen("[", &format!("[{}", ones.repeat(4)), 1);
        for (name, bytes, command, megabytes) in [
            ("edn.gz", gzip.finish().expect("memory"), "linearize", 1_000),
            ("json", json.into(), "check-isolation", 1_000),
            ("txt", format!("0 :invoke :write [{ones}]").into(), "linearize", 100),
            ("lines", log.clone().into(), CHECK_LOG, 100),
            ("array", format!("[{log}]").into(), CHECK_LOG, 100),
            ("campaign", campaign.into(), CAMPAIGN, 100),
            ("run", run.into(), "replay", 200),
        ] {
            write(dir.path().join(name), bytes).expect("a file");
            capped(dir.path(), megabytes, &format!("{command} {name}"), 2);
        }
    }

    #[test]
    #[ignore = "slow"]
    fn the_memory_limit_covers_a_single_record() {
        let dir = tempfile::tempdir().expect("a folder");
        let [edn, json, log] = lists(7_000_000);
        for (name, text, command) in
            [("edn", edn, "linearize"), ("json", json, "check-isolation"), ("log", log, CHECK_LOG)]
        {
            write(dir.path().join(name), text).expect("a file");
            capped(dir.path(), 200, &format!("{command} {name} --memory 60M"), 3);
        }
    }
}
