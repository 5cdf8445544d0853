//! The store that the lock protects, and the requests that clients send to it. The replicated lock
//! uses the same code.

use splitbrain::{NodeId, Outbox, Protocol, Units};

use super::{Bug, Client, Event, Fence, Message, Request, Store};

/// A lock protocol whose clients use the store.
///
/// The messages, events and clients of [`Lock`](super::Lock) are the common vocabulary.
pub(crate) trait UsesStore: Protocol {
    /// The timer on which a client repeats a request.
    const RETRY: Self::Timer;

    /// Converts a message between a client and the store.
    fn message(message: Message) -> Self::Message;

    /// Converts an event of a client or the store.
    fn event(event: Event) -> Self::Event;

    /// The inverse of [`event`](Self::event). May return `None` for events of the lock service.
    fn as_event(event: &Self::Event) -> Option<Event>;

    /// Returns the node's token and the lease that it holds, if the node is a client.
    fn as_client(state: &Self::State) -> Option<Client>;
}

/// Returns the store's node, which is the last one.
pub(crate) fn node<P: Protocol>(out: &Outbox<P>) -> NodeId {
    NodeId::at(out.cluster() - 1)
}

/// Sets a client's retry timer.
pub(crate) fn set_retry<P: UsesStore>(out: &mut Outbox<P>) {
    out.set_timer(P::RETRY, 500.ms()..1_000.ms());
}

/// Sends a request to the store and sets the retry timer. A duplicate has no effect there.
pub(crate) fn send<P: UsesStore>(request: Request, fence: Fence, out: &mut Outbox<P>) {
    let message = match request {
        Request::Write => Message::Write(fence),
        Request::Read => Message::Read(fence),
    };
    out.send(node(out), P::message(message));
    set_retry(out);
}

/// Sends a request for the first time, and emits its invocation.
pub(crate) fn invoke<P: UsesStore>(request: Request, fence: Fence, out: &mut Outbox<P>) {
    send(request, fence, out);
    out.emit(P::event(match request {
        Request::Write => Event::Writes(fence),
        Request::Read => Event::Reads,
    }));
}

impl Store {
    /// Applies a write unless it is stale, and returns the response. A duplicate of the newest
    /// write gets the same response as the original.
    pub(crate) fn write<P: UsesStore>(
        &mut self,
        fence: Fence,
        bug: Option<Bug>,
        out: &mut Outbox<P>,
    ) -> P::Message {
        if fence == self.newest {
            return P::message(Message::Written(fence));
        }
        let is_accepted = !self.is_late(fence)
            || out.triggers(bug, Bug::NoFencing, Bug::name)
            || fence.token == self.heard && out.triggers(bug, Bug::TokenGe, Bug::name);
        if !is_accepted {
            out.emit(P::event(Event::Fenced(fence)));
            return P::message(Message::Refused(fence));
        }
        *self = Store { newest: fence, heard: fence.token };
        out.emit(P::event(Event::Stored(fence)));
        P::message(Message::Written(fence))
    }

    /// Returns the response to a read, which is rejected if it is stale. From now on older writes
    /// are stale, because the reader builds on the value and would overwrite them.
    pub(crate) fn read<P: UsesStore>(
        &mut self,
        fence: Fence,
        bug: Option<Bug>,
        out: &mut Outbox<P>,
    ) -> P::Message {
        if fence.token == self.heard || !out.triggers(bug, Bug::ReadsUnfenced, Bug::name) {
            if self.is_late(fence) {
                return P::message(Message::Refused(fence));
            }
            self.heard = fence.token;
        }
        P::message(Message::Value { of: fence, newest: self.newest })
    }
}
