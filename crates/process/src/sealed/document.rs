//! Runs the replicas of a CRDT as sealed machines.

use splitbrain::adapters::{self, Document};
use splitbrain::internal::{DocumentHost, DocumentReplica, hosted_documents};
use splitbrain::{Outbox, Scenario, Span};

use super::{Machine, Sealed};

/// The least time between two events of a replica, so that its timestamps increase.
const TICK: Span = Span::micros(1_000);

/// The protocol in which each sealed replica of a [`Document`] broadcasts its edits.
pub type Documents<D> = adapters::Documents<Replica<D>>;

/// Like [`splitbrain::adapters::documents`], for a document that uses random IDs, the clock or
/// `HashMap`. The [module](super#what-is-sealed) lists what is sealed.
///
/// Each replica has its own entropy. Its clock advances by a millisecond before each of its events,
/// and in a simulation at least to the virtual time. So the clocks of replicas differ, and a view must not
/// depend on when it is read.
///
/// ```
/// use std::collections::BTreeMap;
/// use std::hash::{BuildHasher, RandomState};
///
/// use splitbrain::NodeId;
/// use splitbrain::adapters::Document;
/// use splitbrain_process::sealed;
///
/// /// Letters in the order of their random IDs.
/// struct Letters(BTreeMap<u64, char>);
///
/// impl Document for Letters {
///     type Edit = char;
///     type Change = (u64, char);
///     type View = String;
///
///     fn open(_: NodeId) -> Letters {
///         Letters(BTreeMap::new())
///     }
///     fn edit(&mut self, letter: &char) -> Option<(u64, char)> {
///         let change = (RandomState::new().hash_one(0), *letter);
///         self.receive(&change);
///         Some(change)
///     }
///     fn receive(&mut self, &(id, letter): &(u64, char)) {
///         self.0.insert(id, letter);
///     }
///     fn view(&self) -> String {
///         self.0.values().collect()
///     }
/// }
///
/// # if splitbrain_process::IS_SUPPORTED {
/// sealed::documents::<Letters>("letters", &[&['a'], &['b']]).explore().assert_holds();
/// # }
/// ```
#[doc(alias = "CRDT")]
pub fn documents<D: Document>(name: &str, edits: &[&[D::Edit]]) -> Scenario<Documents<D>> {
    hosted_documents::<Replica<D>>(name, edits)
}

/// A replica as a machine that can be sealed.
pub struct Replica<D: Document>(DocumentReplica<D>);

impl<D: Document> Machine for Replica<D> {
    type Start = <DocumentReplica<D> as adapters::Machine>::Start;
    type Event = <DocumentReplica<D> as adapters::Machine>::Event;
    type Answer = <DocumentReplica<D> as adapters::Machine>::Answer;
    type View = <DocumentReplica<D> as adapters::Machine>::View;

    fn start(start: &Self::Start) -> Self {
        Replica(adapters::Machine::start(start))
    }

    fn step(&mut self, event: &Self::Event) -> Self::Answer {
        adapters::Machine::step(&mut self.0, event)
    }

    fn view(&self) -> Self::View {
        adapters::Machine::view(&self.0)
    }
}

impl<D: Document> DocumentHost for Replica<D> {
    type Document = D;
    type State = Sealed<Self>;

    fn host(start: <Self as Machine>::Start, out: &mut Outbox<Documents<D>>) -> Sealed<Self> {
        Sealed::new(start, out)
    }

    fn step(
        state: &mut Sealed<Self>,
        event: <Self as Machine>::Event,
        out: &mut Outbox<Documents<D>>,
    ) -> <Self as Machine>::Answer {
        let next = state.now() + TICK;
        state.advance_to(out.time(next).max(next));
        state.step(event)
    }

    fn view(state: &Sealed<Self>) -> &<Self as Machine>::View {
        state.view()
    }

    fn look<T: Send>(
        state: &Sealed<Self>,
        look: impl FnOnce(&DocumentReplica<D>) -> T + Send,
    ) -> T {
        state.look(|replica| look(&replica.0))
    }
}
