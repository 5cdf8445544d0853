//! The adapter that all versions share.

use splitbrain::adapters::{Document, Documents, documents};
use splitbrain::{NodeId, Scenario, data};

use super::yrs::updates::decoder::Decode;
use super::yrs::{Doc, GetString, ReadTxn, Text, Transact, TransactionMut, Update};

/// A user's edit to the text.
#[data(Copy, Saved)]
pub enum Edit {
    Type(char),
    DeleteAll,
}

/// The crate's document.
pub struct YrsText(Doc);

impl YrsText {
    /// Changes the document, and returns the encoded update.
    fn change(&self, change: impl FnOnce(&mut TransactionMut<'_>)) -> Vec<u8> {
        let mut transaction = self.0.transact_mut();
        change(&mut transaction);
        transaction.encode_update_v1()
    }
}

impl Document for YrsText {
    type Edit = Edit;
    type Change = Vec<u8>;
    type View = String;

    fn open(me: NodeId) -> YrsText {
        YrsText(Doc::with_client_id(me.0.into()))
    }
    fn edit(&mut self, edit: &Edit) -> Option<Vec<u8>> {
        let text = self.0.get_or_insert_text("text");
        Some(self.change(|change| match edit {
            Edit::Type(character) => text.push(change, &character.to_string()),
            Edit::DeleteAll => text.remove_range(change, 0, text.len(change)),
        }))
    }
    fn receive(&mut self, update: &Vec<u8>) {
        let update = Update::decode_v1(update).expect("an update that was sent");
        self.change(|change| change.apply_update(update).expect("updates may come in any order"));
    }
    fn view(&self) -> String {
        let transaction = self.0.transact();
        transaction.get_text("text").map(|text| text.get_string(&transaction)).unwrap_or_default()
    }
}

/// Two replicas. One user types two characters and then deletes everything.
pub fn scenario() -> Scenario<Documents<YrsText>> {
    documents("yrs", &[&[Edit::Type('a'), Edit::Type('b'), Edit::DeleteAll], &[]])
}
