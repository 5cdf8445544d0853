//! Checkpoints whose records each have a valid checksum, but which no search can have written.

use std::fs;
use std::hash::Hasher;

use rustc_hash::FxHasher;
use serde_json::{Value, json};
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, explore};
use splitbrain::{Invariant, Node};
use test_support::engine::require;
use test_support::files::contents;
use test_support::golden::{first_clause, pin_masked};

use super::{Counting, Interrupter, checkpoint_in, counting};

const STATES: u8 = 1;
const CHECKPOINT: u8 = 2;

/// The bytes before each record.
const HEADER: usize = 24;

/// The kind and the digest at the start of a checkpoint record.
const PREFIX: usize = 9;

/// The records of a search that found a violation and was interrupted later.
struct Interrupted {
    folder: tempfile::TempDir,
    records: Vec<Vec<u8>>,
}

impl Interrupted {
    fn new() -> Interrupted {
        let mut search =
            Interrupted { folder: tempfile::tempdir().expect("a folder"), records: vec![] };
        search.search(&mut Interrupter::after(4)).expect("a valid scenario");
        let bytes = fs::read(search.folder.path().join("by-name.states")).expect("the archive");
        let mut rest = &bytes[..];
        while let Some(len) = rest.first_chunk().map(|len| u64::from_le_bytes(*len) as usize) {
            search.records.push(rest[HEADER..HEADER + len].to_vec());
            rest = &rest[HEADER + len..];
        }
        assert_eq!(search.resume(&resealed(search.records.clone())), Ok(16));
        search
    }

    fn search(&self, observer: &mut dyn splitbrain::engine::Observer) -> Result<usize, String> {
        let low = Invariant::node("low", "Stays below 2.", |_, _, node: &Node<Counting>| {
            require(node.state < 2, "it is 2")
        });
        let scenario =
            counting(2).invariant(low).invariant(Invariant::nodes("any", "", |_, _| Ok(())));
        let limits = Limits { all_invariants: true, ..checkpoint_in(self.folder.path()) };
        Ok(explore(&scenario, &limits, observer)?.states)
    }

    /// Resumes from `records`, and returns the number of states. An error must leave the files
    /// unchanged.
    fn resume(&self, records: &[Vec<u8>]) -> Result<usize, String> {
        let bytes: Vec<u8> = records.iter().flat_map(|record| framed(record)).collect();
        fs::write(self.folder.path().join("by-name.states"), bytes).expect("written");
        let before = contents(self.folder.path());
        self.search(&mut NoObserver)
            .inspect_err(|_| assert!(contents(self.folder.path()) == before))
    }

    #[track_caller]
    fn assert_damaged(&self, records: &[Vec<u8>], case: &str) {
        pin_masked(&first_clause(&self.resume(records).expect_err(case)));
    }
}

fn checksum(bytes: &[u8]) -> u64 {
    let mut hasher = FxHasher::with_seed(bytes.len() + 1);
    hasher.write(bytes);
    hasher.finish()
}

fn framed(record: &[u8]) -> Vec<u8> {
    let header = [record.len() as u64, checksum(record)].map(u64::to_le_bytes).concat();
    [&header[..], &checksum(&header).to_le_bytes(), record].concat()
}

/// Gives each checkpoint the digest of the records before it.
fn resealed(mut records: Vec<Vec<u8>>) -> Vec<Vec<u8>> {
    let mut digest = 0_u64;
    for record in &mut records {
        if record[0] == CHECKPOINT && record.len() >= PREFIX {
            record[1..PREFIX].copy_from_slice(&digest.to_le_bytes());
        }
        digest = checksum(&[digest, checksum(record)].map(u64::to_le_bytes).concat());
    }
    records
}

#[test]
fn missing_repeated_and_swapped_records_are_refused() {
    let search = Interrupted::new();
    for index in 0..search.records.len() - 1 {
        let [mut missing, mut repeated, mut swapped] = [(); 3].map(|()| search.records.clone());
        repeated.insert(index, missing.remove(index));
        swapped.swap(index, index + 1);
        for (case, records) in [("missing", missing), ("repeated", repeated), ("swapped", swapped)]
        {
            search.assert_damaged(&records, &format!("record {index} is {case}"));
        }
    }
}

#[test]
fn malformed_records_are_refused() {
    let search = Interrupted::new();
    // A block has a count, and then keys, parents, sleep sets and a value, each after its length.
    let block = |count: u8, widths: &[u8], keys: &[u8], parents: &[u8]| {
        let part = |bytes: &[u8]| [&[bytes.len() as u8], bytes].concat();
        let keys = part(&[&part(widths), keys].concat());
        [vec![STATES, count], keys, part(parents), part(b""), part(b"null")].concat()
    };
    let with_first = |record| resealed([&[record], &search.records[1..]].concat());
    assert_eq!(search.resume(&with_first(block(1, &[2; 4], &[0], &[0]))), Ok(16));
    for (case, record) in [
        ("an unknown kind", vec![3]),
        ("no count", vec![STATES]),
        ("an endless number", [&[STATES][..], &[0x80; 20]].concat()),
        ("a part longer than its record", vec![STATES, 1, 100]),
        ("a value that is not JSON", vec![STATES, 1, 0, 0, 0, 1, b'?']),
        ("no digest", vec![CHECKPOINT]),
        ("no states", block(0, &[2; 4], &[], &[])),
        ("too few keys", block(2, &[2; 4], &[0], &[0, 0])),
        ("too few parents", block(1, &[2; 4], &[0], &[])),
        ("a parent after its child", block(1, &[2; 4], &[0], &[0xFF, 0xFF, 0xFF, 0xFF, 0x7F])),
        ("too few fields", block(1, &[2; 3], &[0], &[0])),
        ("a field wider than an id", block(1, &[64, 0, 0, 0], &[0; 8], &[0])),
        ("a key wider than a word", block(1, &[32; 4], &[0; 16], &[0])),
        ("an unknown id", block(1, &[8, 0, 0, 0], &[200], &[0])),
    ] {
        search.assert_damaged(&with_first(record), case);
    }
}

#[test]
fn impossible_checkpoints_are_refused() {
    let search = Interrupted::new();
    let (last, earlier) = search.records.split_last().expect("a checkpoint");
    // Its JSON follows a length of two bytes.
    let end = PREFIX + 2 + usize::from(last[PREFIX] & 0x7F) + (usize::from(last[PREFIX + 1]) << 7);
    let changed = |pointer: &str, value: Value| {
        let mut json: Value = serde_json::from_slice(&last[PREFIX + 2..end]).expect("JSON");
        *json.pointer_mut(pointer).expect(pointer) = value;
        let json = json.to_string();
        let len = [json.len() as u8 | 0x80, (json.len() >> 7) as u8];
        let record = [&last[..PREFIX], &len, json.as_bytes(), &last[end..]].concat();
        resealed([earlier, &[record]].concat())
    };
    assert_eq!(search.resume(&changed("/counts/counted/quiet", json!(0))), Ok(16));
    for (pointer, value) in [
        ("/at", json!("none")),
        ("/at", json!(0)),
        ("/at", json!(u64::MAX)),
        ("/levels", json!([])),
        ("/levels", json!([0])),
        ("/levels", json!([0, 1, 6, 3])),
        ("/levels", json!([0, 1, 1_000])),
        ("/by_all_names", json!([1])),
        ("/counts/counted/transitions", json!(u64::MAX)),
        ("/counts/counted/notes", json!([1, 1, 1, 1])),
        ("/counts/counted/cut/3", json!(1)),
        ("/counts/cut", json!([100])),
        ("/counts/goals", json!([1])),
        ("/found/0/1/0/node", json!(1)),
        ("/found/0/1/1/node", json!(2)),
        ("/found/0/1/1/slot", json!(1_000)),
        ("/found/0/1/1/action", json!(1_000)),
    ] {
        let case = format!("{pointer} = {value}");
        search.assert_damaged(&changed(pointer, value), &case);
    }
    for query in [&[12][..], &[1, 11], &[2, 1, 0], &[0x80; 20]] {
        let records = resealed([earlier, &[[last, query].concat()]].concat());
        search.assert_damaged(&records, &format!("{query:?}"));
    }
}

#[test]
fn a_sleep_set_with_an_unknown_base_is_refused() {
    let search = Interrupted::new();
    let mut records = search.records.clone();
    let block = records.iter_mut().rfind(|record| record[0] == STATES).expect("a block");
    // A block ends with the place of its sleep sets, `[depth,[offset,checksum]]`, after its length.
    let location = block.iter().enumerate().filter(|(_, byte)| **byte == b'[').nth_back(1);
    block.truncate(location.expect("a place").0 - 1);
    let sleep = [0xFF; 64];
    fs::write(search.folder.path().join("by-name.even"), framed(&sleep)).expect("written");
    let location = format!("[0,[0,{}]]", checksum(&sleep));
    block.push(location.len() as u8);
    block.extend(location.bytes());
    search.assert_damaged(&resealed(records), "all bits set");
}
