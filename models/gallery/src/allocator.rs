//! A resource allocator (Stephan Merz), after module SimpleAllocator in github.com/tlaplus/Examples
//! at 32a32c7.
//!
//! A client requests a set of resources, receives them piece by piece, and returns them. It is
//! served in the end only if allocation is strongly fair, because a resource is free only from time
//! to time, and only if clients return what they hold even while they wait for more.

use splitbrain::{Enabled, Fairness, Scenario, SmallSet, StateStorage, Temporal};
use splitbrain::{Transitions, data};

use crate::sets::subsets;

#[data(Saved)]
pub struct Allocator {
    pub clients: usize,
    pub resources: usize,
    /// Whether allocation to each client is strongly fair, or only weakly.
    pub is_strongly_fair: bool,
    /// Whether a client that waits must return its resources too. `SimpleAllocator2` drops this.
    pub returns_while_waiting: bool,
}

type Resources = SmallSet<usize>;

#[data(Compact)]
pub struct Client {
    /// The resources that it has requested and not yet received.
    wants: Resources,
    holds: Resources,
}

#[data(Saved)]
pub enum Action {
    Request(usize, Resources),
    Allocate(usize, Resources),
    Return(usize, Resources),
}

impl Transitions for Allocator {
    type State = Vec<Client>;
    type Action = Action;
    const STORAGE: StateStorage<Vec<Client>> = StateStorage::COMPACT;

    fn first(&self) -> Vec<Vec<Client>> {
        vec![vec![Client { wants: SmallSet::new(), holds: SmallSet::new() }; self.clients]]
    }

    fn next(&self, clients: &Vec<Client>, enabled: &mut Enabled<'_, Self>) {
        for subset in subsets(0..self.resources).iter().filter(|subset| !subset.is_empty()) {
            let is_free = clients.iter().all(|client| client.holds.is_disjoint(subset));
            for (me, Client { wants, holds }) in clients.iter().enumerate() {
                if wants.is_empty() && holds.is_empty() {
                    enabled.add(Action::Request(me, subset.clone()), |clients| {
                        clients[me].wants.extend(subset)
                    });
                }
                if is_free && subset.is_subset(wants) {
                    enabled.add(Action::Allocate(me, subset.clone()), |clients| {
                        clients[me].wants.retain(|resource| !subset.contains(resource));
                        clients[me].holds.extend(subset);
                    });
                }
                if subset.is_subset(holds) {
                    enabled.add(Action::Return(me, subset.clone()), |clients| {
                        clients[me].holds.retain(|resource| !subset.contains(resource));
                    });
                }
            }
        }
    }

    /// Each client eventually returns all that it holds, and is eventually allocated something.
    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        let mut conditions = Vec::new();
        for me in 0..self.clients {
            let returns_all = move |clients: &Vec<Client>, action: &Action| {
                let Client { wants, holds } = &clients[me];
                (self.returns_while_waiting || wants.is_empty())
                    && matches!(action, Action::Return(by, some) if *by == me && some == holds)
            };
            conditions.push(Fairness::weak(format!("Return({me})"), returns_all));
            let fair = if self.is_strongly_fair { Fairness::strong } else { Fairness::weak };
            let allocates =
                move |_: &_, action: &_| matches!(action, Action::Allocate(to, _) if *to == me);
            conditions.push(fair(format!("Allocate({me})"), allocates));
        }
        conditions
    }
}

pub fn scenario(allocator: Allocator) -> Scenario<Allocator> {
    let Allocator { clients, resources, .. } = allocator;
    Scenario::of("allocator", allocator)
        .always("resource-mutex", "No two clients hold the same resource.", |_, clients| {
            let is_exclusive = |me: usize| {
                clients[..me].iter().all(|other| other.holds.is_disjoint(&clients[me].holds))
            };
            (0..clients.len()).all(is_exclusive)
        })
        .temporal_for_each(
            "clients-will-return",
            "A satisfied client eventually returns all resources.",
            0..clients,
            |_, me| {
                Temporal::<Allocator>::leads_to(
                    move |clients| clients[me].wants.is_empty(),
                    move |clients| clients[me].holds.is_empty(),
                )
                .labelled(format!("client {me}"))
            },
        )
        .temporal_for_each(
            "clients-will-obtain",
            "A client eventually holds each resource that it requests.",
            (0..clients).flat_map(|me| (0..resources).map(move |resource| (me, resource))),
            |_, (me, resource)| {
                Temporal::<Allocator>::leads_to(
                    move |clients| clients[me].wants.contains(&resource),
                    move |clients| clients[me].holds.contains(&resource),
                )
                .labelled(format!("client {me} and resource {resource}"))
            },
        )
        .temporal_for_each(
            "inf-often-satisfied",
            "Each client is without open requests infinitely often.",
            0..clients,
            |_, me| {
                Temporal::<Allocator>::always_eventually(move |clients| {
                    clients[me].wants.is_empty()
                })
                .labelled(format!("client {me}"))
            },
        )
        .sometimes("waits", "A client holds a resource and waits for another.", |_, clients| {
            clients.iter().any(|client| !client.wants.is_empty() && !client.holds.is_empty())
        })
}
