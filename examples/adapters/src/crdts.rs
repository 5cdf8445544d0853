//! An adapter for [crdts](https://docs.rs/crdts) 7.3.2: a map of registers, whose replicas exchange
//! and merge their whole state. After a removal, merging an older state can restore an overwritten value.

use std::collections::BTreeSet;

use crdts::{CmRDT, CvRDT, MVReg, Map};
use splitbrain::adapters::{Document, Documents, documents};
use splitbrain::proptest::prelude::*;
use splitbrain::{NodeId, RandomInputs, Scenario, data};

/// A replica's ID and its map.
pub struct Replica(u8, Registers);

type Registers = Map<u8, MVReg<u8, u8>, u8>;

#[data(Copy, Saved)]
pub enum Edit {
    Write(u8),
    Remove,
}

/// The only key.
const KEY: u8 = 0;

impl Document for Replica {
    type Edit = Edit;
    type Change = Registers; // sent to the other replicas: here the whole state
    type View = Option<BTreeSet<u8>>; // what a reader sees

    fn open(me: NodeId) -> Replica {
        Replica(me.0, Map::new())
    }
    fn random_edits() -> Option<RandomInputs<Edit>> {
        Some(RandomInputs::new(prop_oneof![Just(Edit::Remove), (0..4_u8).prop_map(Edit::Write)]))
    }
    fn edit(&mut self, edit: &Edit) -> Option<Registers> {
        let Replica(me, map) = self;
        let change = match edit {
            Edit::Write(value) => {
                let context = map.read_ctx().derive_add_ctx(*me);
                map.update(KEY, context, |register, context| register.write(*value, context))
            }
            Edit::Remove => map.rm(KEY, map.get(&KEY).derive_rm_ctx()),
        };
        map.apply(change);
        Some(map.clone())
    }
    fn receive(&mut self, other: &Registers) {
        self.1.merge(other.clone());
    }
    fn view(&self) -> Option<BTreeSet<u8>> {
        self.1.get(&KEY).val.map(|register| register.read().val.into_iter().collect())
    }
}

/// Three replicas: one writes and removes the key, and another writes it.
pub fn scenario() -> Scenario<Documents<Replica>> {
    documents("crdts", &[&[Edit::Write(1), Edit::Remove], &[Edit::Write(2)], &[]])
}

#[test]
fn only_random_edits_show_that_replicas_diverge() {
    scenario().explore().assert_holds();
    scenario().simulate(1_000, 1).assert_violates("strong-convergence");
}

/// The catalog entry.
pub const ADAPTER: crate::Adapter<Documents<Replica>> = crate::Adapter {
    name: "crdts-7.3.2",
    about: "Replicas of a map that merge the same changes in every order.",
    explored: Some(crate::Explored::AsSimulated),
    simulated: scenario,
};
