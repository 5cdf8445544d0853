//! Former names, which released code may still use.

use splitbrain::NodeId;

use crate::parts::segments::Segments;
use crate::{Configuration, Entry, Index, Log};

pub mod root {
    pub use crate::{
        check_log_matching as is_stored_alike, eventual_leader as leader_in_the_end,
        leader_after_recovery as leader_once_calm,
    };
}

#[doc(hidden)]
impl<C: Clone> Log<C> {
    pub fn behind(&self, index: Index) -> impl DoubleEndedIterator<Item = &Entry<C>> + Clone {
        self.after(index)
    }

    pub fn agreeing_behind(&self, index: Index, sent: &Segments<Entry<C>>) -> usize {
        self.matching_after(index, sent)
    }

    pub fn members_behind(&self, index: Index) -> bool {
        self.has_config_after(index)
    }
}

#[doc(hidden)]
impl Configuration {
    pub fn held_by_majority(&self, held: impl Fn(NodeId) -> Index) -> Index {
        self.quorum_index(held)
    }
}

#[doc(hidden)]
impl<T: Clone> Segments<T> {
    pub fn behind(&self, many: usize) -> Segments<T> {
        self.skip(many)
    }
}
