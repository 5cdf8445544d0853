//! `documents` with what real CRDTs have: causal delivery, hash maps, random IDs and long changes.

#![allow(clippy::disallowed_types, reason = "the order of a hash map is the bug to find")]

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fmt;
use std::hash::{BuildHasher, RandomState};

use splitbrain::adapters::{Document, Documents, documents};
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::Saved;
use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::report::Assumption;
use splitbrain::testing::{Checked, assert_fixed, assert_reproduces};
use splitbrain::{Faults, Links, NodeId, Scenario, Verdict};
use tempfile::TempDir;
use test_support::golden::panic_message;

const CONVERGENCE: &str = "strong-convergence";

fn saved(checked: &Checked<impl Saved>) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let json = checked.assert_violates(CONVERGENCE).to_json();
    std::fs::write(folder.path().join("bug.json"), json).unwrap();
    folder
}

const BY_NODE: u8 = 0;
const BY_HASH: u8 = 1;
const RARELY_BY_HASH: u8 = 2;
const BY_ARRIVAL: u8 = 3;

/// A last-writer-wins register, which breaks ties between equal timestamps as `TIES` says.
struct Register<const TIES: u8> {
    me: NodeId,
    writes: HashMap<NodeId, (u32, char)>,
    latest: Option<(u32, char)>,
}

impl<const TIES: u8> Document for Register<TIES> {
    type Edit = char;
    type Change = (NodeId, u32, char);
    type View = Option<char>;

    fn open(me: NodeId) -> Self {
        Register { me, writes: HashMap::new(), latest: None }
    }
    fn edit(&mut self, &letter: &char) -> Option<Self::Change> {
        let change = (self.me, self.latest.map_or(0, |(time, _)| time + 1), letter);
        self.receive(&change);
        Some(change)
    }
    fn receive(&mut self, &(from, time, letter): &Self::Change) {
        self.writes.insert(from, (time, letter));
        if self.latest.is_none_or(|(latest, _)| latest <= time) {
            self.latest = Some((time, letter));
        }
    }
    fn view(&self) -> Option<char> {
        let by_hash = self.writes.values().max_by_key(|(time, _)| *time).copied();
        let by_node = self.writes.iter().max_by_key(|(from, (time, _))| (*time, **from));
        let winner = match TIES {
            BY_HASH => by_hash,
            RARELY_BY_HASH if self.writes.hasher().hash_one(0).is_multiple_of(8) => by_hash,
            BY_ARRIVAL => self.latest,
            _ => by_node.map(|(_, write)| *write),
        };
        winner.map(|(_, letter)| letter)
    }
}

fn register<const TIES: u8>() -> Scenario<Documents<Register<TIES>>> {
    documents("register", &[&['a'], &['b'], &['c']])
}

#[test]
fn hash_order_in_a_view_is_a_divergence() {
    let scenario = register::<BY_HASH>();
    let reference = ExploreOptions::from(Limits { reference: true, ..Limits::default() });
    // Chance decides whether an engine first sees two replicas differ, or two calls of a handler.
    for seed in 0..10 {
        let searches = [scenario.check(), scenario.explore(), scenario.explore_using(&reference)];
        for checked in searches.into_iter().chain([scenario.simulate(200, seed)]) {
            let file = checked.assert_violates(CONVERGENCE);
            assert_eq!(file.steps.len(), 3);
            assert_eq!(file.reason.matches("Some(").count(), 2, "{}", file.reason);
            let Verdict::Violated { invariant, .. } = &checked.verdict else { unreachable!() };
            assert_eq!(invariant, CONVERGENCE);
            assert!(checked.diagram().unwrap().to_text().contains('✗'));
        }
    }
}

#[test]
fn a_hash_map_whose_order_does_not_matter_is_accepted() {
    register::<BY_NODE>().check().assert_holds();
}

#[test]
fn a_view_that_rarely_differs_replays_every_time_and_is_not_taken_for_fixed() {
    let folder = saved(&register::<RARELY_BY_HASH>().check());
    for _ in 0..20 {
        assert_reproduces(folder.path(), &[register::<RARELY_BY_HASH>()]);
        let objection =
            panic_message(|| assert_fixed(folder.path(), &[register::<RARELY_BY_HASH>()]));
        assert!(
            objection.contains("still violates `strong-convergence` after step 3"),
            "{objection}"
        );
    }

    assert_fixed(folder.path(), &[register::<BY_NODE>()]);
    panic_message(|| assert_reproduces(folder.path(), &[register::<BY_NODE>()]));
    // This view is stable, but still differs between replicas.
    panic_message(|| assert_fixed(folder.path(), &[register::<BY_ARRIVAL>()]));
}

#[test]
fn a_view_that_rarely_differs_is_not_taken_for_fixed_if_its_file_no_longer_replays() {
    let folder = saved(&register::<RARELY_BY_HASH>().check());
    // As if the format of changes were another one now.
    let path = folder.path().join("bug.json");
    let json = std::fs::read_to_string(&path).unwrap();
    std::fs::write(path, json.replace("change: (", "change: Old(")).unwrap();

    let scenario = register::<RARELY_BY_HASH>();
    let objection = panic_message(|| assert_fixed(folder.path(), &[scenario]));
    assert!(objection.contains("another run still violates `strong-convergence`"), "{objection}");
}

/// An edit adds that many numbers, and the view lists them in any order.
struct Numbers(HashSet<u8>);

impl Document for Numbers {
    type Edit = u8;
    type Change = u8;
    type View = Vec<u8>;

    fn open(_: NodeId) -> Numbers {
        Numbers(HashSet::new())
    }
    fn edit(&mut self, count: &u8) -> Option<u8> {
        self.receive(count);
        Some(*count)
    }
    fn receive(&mut self, count: &u8) {
        self.0.extend(0..*count);
    }
    fn view(&self) -> Vec<u8> {
        self.0.iter().copied().collect()
    }
}

#[test]
fn a_file_reproduces_although_each_replay_finds_other_views() {
    let scenario = documents::<Numbers>("numbers", &[&[12], &[]]);
    assert_reproduces(saved(&scenario.check()).path(), &[scenario]);
}

/// A change whose `Debug` output hides its random ID.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Tag(u64, char);

impl fmt::Debug for Tag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Tag(..)")
    }
}

/// A correct list, in the order of random IDs.
struct Tagged(BTreeSet<Tag>);

impl Document for Tagged {
    type Edit = char;
    type Change = Tag;
    type View = Vec<(u64, char)>;

    fn open(_: NodeId) -> Tagged {
        Tagged(BTreeSet::new())
    }
    fn edit(&mut self, &letter: &char) -> Option<Tag> {
        let change = Tag(RandomState::new().hash_one(0), letter);
        self.receive(&change);
        Some(change)
    }
    fn receive(&mut self, change: &Tag) {
        self.0.insert(change.clone());
    }
    fn view(&self) -> Self::View {
        self.0.iter().map(|Tag(id, letter)| (*id, *letter)).collect()
    }
}

#[test]
fn random_ids_are_no_divergence_and_the_advice_leads_to_sealed_documents() {
    let checked = documents::<Tagged>("tagged", &[&['a', 'b'], &['c']]).check();
    checked.assert_violates("deterministic");
    let message = panic_message(|| checked.assert_holds());
    for part in
        ["`splitbrain_process::sealed::documents`", "Do not give all replicas the same seed"]
    {
        assert!(message.contains(part), "{part}: {message}");
    }
}

/// An observed-remove set, in which `true` adds the only element. It needs causal delivery. With
/// `REMOVES_ALL`, a removal also takes the tags that its author has not seen.
struct Observed<const CAUSAL: bool, const REMOVES_ALL: bool = false> {
    last: (NodeId, u32),
    tags: BTreeMap<(NodeId, u32), ()>,
}

impl<const CAUSAL: bool, const REMOVES_ALL: bool> Document for Observed<CAUSAL, REMOVES_ALL> {
    type Edit = bool;
    type Change = (bool, Vec<(NodeId, u32)>);
    type View = bool;

    const CAUSAL_DELIVERY: bool = CAUSAL;

    fn open(me: NodeId) -> Self {
        Observed { last: (me, 0), tags: BTreeMap::new() }
    }
    fn edit(&mut self, &adds: &bool) -> Option<Self::Change> {
        self.last.1 += 1;
        let change =
            (adds, if adds { vec![self.last] } else { self.tags.keys().copied().collect() });
        self.receive(&change);
        Some(change)
    }
    fn receive(&mut self, (adds, tags): &Self::Change) {
        if *adds {
            self.tags.extend(tags.iter().map(|tag| (*tag, ())));
        } else {
            self.tags.retain(|tag, ()| !REMOVES_ALL && !tags.contains(tag));
        }
    }
    fn view(&self) -> bool {
        !self.tags.is_empty()
    }
}

fn observed<D: Document<Edit = bool>>() -> Scenario<Documents<D>> {
    documents("observed", &[&[true], &[false], &[]])
}

fn assumes_causality(checked: &Checked<impl Saved>) -> bool {
    let is_causal =
        |it: &Assumption| matches!(it, Assumption::Declared(text) if text.starts_with("causal"));
    checked.facts().bounds.iter().any(is_causal)
}

#[test]
fn a_document_may_need_causal_delivery() {
    let fifo = observed::<Observed<false>>().links(Links::Fifo).check();
    assert!(!assumes_causality(&fifo));

    let causal = observed::<Observed<true>>();
    for checked in [causal.check(), causal.explore(), causal.simulate(100, 1)] {
        checked.assert_holds();
        assert!(assumes_causality(&checked));
    }
    assert_fixed(saved(&fifo).path(), &[causal.links(Links::Fifo)]);
}

#[test]
fn causal_delivery_still_reorders_concurrent_changes() {
    let scenario = observed::<Observed<true, true>>();
    scenario.explore().assert_violates(CONVERGENCE);
    scenario.simulate(1_000, 1).assert_violates(CONVERGENCE);
}

#[test]
fn causal_delivery_survives_drops_and_restarts_and_hides_no_duplicate() {
    let scenario = |faults| observed::<Observed<true>>().faults(faults);
    let outage = Faults { drops: 1, crashes: 1, restarts: 1, ..Faults::NONE };
    scenario(outage).explore().assert_holds();
    scenario(outage).simulate(200, 1).assert_holds();

    // An addition that arrives again after its removal brings the element back.
    scenario(Faults { duplicates: 1, ..Faults::NONE }).explore().assert_violates(CONVERGENCE);
}

/// Counts the changes of its only author, and panics at a gap.
struct Sequence<const CAUSAL: bool>(u8);

impl<const CAUSAL: bool> Document for Sequence<CAUSAL> {
    type Edit = u8;
    type Change = u8;
    type View = u8;

    const CAUSAL_DELIVERY: bool = CAUSAL;

    fn open(_: NodeId) -> Self {
        Sequence(0)
    }
    fn edit(&mut self, _: &u8) -> Option<u8> {
        self.0 += 1;
        Some(self.0)
    }
    fn receive(&mut self, &number: &u8) {
        assert_eq!(number, self.0 + 1, "a gap");
        self.0 = number;
    }
    fn view(&self) -> u8 {
        self.0
    }
}

#[test]
fn a_change_is_withheld_after_a_drop_or_a_wipe_of_its_dependency() {
    fn explore<const CAUSAL: bool>(faults: Faults) -> Checked<Documents<Sequence<CAUSAL>>> {
        let scenario = documents("sequence", &[&[1, 2], &[]]).links(Links::Fifo);
        scenario.faults(faults).may_crash([NodeId(1)]).explore()
    }
    for faults in
        [Faults { drops: 1, ..Faults::NONE }, Faults { crashes: 1, wipes: 1, ..Faults::NONE }]
    {
        explore::<false>(faults).assert_violates("no-panic");
        let checked = explore::<true>(faults);
        checked.assert_holds();
        assert!(assumes_causality(&checked));
    }
}

#[test]
fn the_rows_of_a_trace_show_the_edit_and_not_its_change() {
    let scenario = observed::<Observed<false>>();
    let checked = scenario.explore();
    let file = checked.assert_violates(CONVERGENCE);
    let loaded = Counterexample::parse(&file.to_json(), "bug.json").unwrap();
    let [found, loaded] = [file, &loaded].map(|file| file.diagram(&scenario).to_text());
    assert!(found.contains("Edited(by (n0, 1), edit)") && !found.contains("change"), "{found}");
    assert_eq!(found, loaded);
}
