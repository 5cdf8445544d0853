//! An adapter for the array of dson 0.3.0, a delta-state JSON CRDT. `OrArray::get` breaks ties
//! between equal positions by hash order at the first and the last index.

use dson::api::{array, register};
use dson::crdts::NoExtensionTypes;
use dson::crdts::mvreg::{MvReg, MvRegValue};
use dson::{CausalDotStore, Identifier, OrArray};
use splitbrain::adapters::{Document, documents};
use splitbrain::{NodeId, data};

type Store = CausalDotStore<OrArray<NoExtensionTypes>>;

struct List(Identifier, Store);

#[data(Copy, Saved)]
enum Edit {
    Insert(usize, u64),
    Write(usize, u64),
    Move(usize, usize),
    Delete(usize),
}

impl Document for List {
    type Edit = Edit;
    type Change = Store;
    type View = Vec<Vec<String>>;

    const CAUSAL_DELIVERY: bool = true;

    fn open(me: NodeId) -> List {
        List(Identifier::new(me.0, 0), Store::default())
    }
    fn edit(&mut self, edit: &Edit) -> Option<Store> {
        let List(me, Store { store: list, context }) = &*self;
        let (len, write) = (list.len(), |value| register::write(MvRegValue::U64(value)));
        let delta = match *edit {
            Edit::Insert(at, value) => {
                let create = |context: &_, me| write(value)(&MvReg::default(), context, me);
                array::insert_register(create, at.min(len))(list, context, *me)
            }
            _ if len == 0 => return None,
            Edit::Write(at, value) => {
                array::apply_to_register(write(value), at % len)(list, context, *me)
            }
            Edit::Move(from, to) => array::mv(from % len, to % len)(list, context, *me),
            Edit::Delete(at) => array::delete(at % len)(list, context, *me),
        };
        self.receive(&delta);
        Some(delta)
    }
    fn receive(&mut self, delta: &Store) {
        self.1.join_or_replace_with(delta.store.clone(), &delta.context);
    }
    fn view(&self) -> Vec<Vec<String>> {
        let list = &self.1.store;
        let values = |at| register::values(&list.get(at).expect("an element").reg);
        (0..list.len()).map(|at| values(at).map(|value| format!("{value:?}")).collect()).collect()
    }
}

#[test]
fn concurrent_inserts_diverge() {
    use Edit::*;
    let edits: &[&[Edit]] =
        &[&[Insert(0, 1), Move(0, 1)], &[Insert(0, 2), Delete(0)], &[Write(0, 3)]];
    let checked = documents::<List>("dson", edits).check();
    assert_eq!(checked.assert_violates("strong-convergence").steps.len(), 3);
}

#[test]
fn the_edits_of_one_writer_converge() {
    use Edit::*;
    let edits = [Insert(0, 1), Insert(0, 2), Move(0, 1), Write(0, 3), Delete(1)];
    documents::<List>("dson", &[&edits, &[]]).explore().assert_holds();
}
