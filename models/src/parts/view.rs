//! Views: numbered assignments of a primary and its backups.

use splitbrain::{NodeId, data};

/// A view. Each view number has at most one primary.
///
/// ```
/// use splitbrain::NodeId;
/// use splitbrain_models::parts::view::View;
///
/// let [a, b, c] = [NodeId(1), NodeId(2), NodeId(3)];
/// let view = View { number: 1, primary: a, backups: vec![b] };
/// let next = view.next(&[b, c], &view.backups).expect("the primary is gone");
/// assert_eq!(next, View { number: 2, primary: b, backups: vec![c] });
/// ```
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct View {
    /// The view number. A higher view supersedes a lower one.
    pub number: u32,
    /// The server that handles client requests.
    pub primary: NodeId,
    /// The backups, in order of succession.
    pub backups: Vec<NodeId>,
}

impl View {
    /// Returns whether `server` is the primary or a backup.
    pub fn contains(&self, server: NodeId) -> bool {
        self.primary == server || self.backups.contains(&server)
    }

    /// Returns the next view, given the live servers. The primary stays, or the first live server
    /// of `successors` replaces it; all other live servers are backups, existing ones first.
    /// Returns `None` if nothing changes or no server can replace the primary.
    pub fn next(&self, alive: &[NodeId], successors: &[NodeId]) -> Option<View> {
        let is_alive = |server: &&NodeId| alive.contains(server);
        let mut candidates = [&self.primary].into_iter().chain(successors).filter(is_alive);
        let primary = *candidates.next()?;
        let newcomers = alive.iter().filter(|server| !self.contains(**server));
        let others = self.backups.iter().filter(is_alive).chain(newcomers).copied();
        let backups: Vec<NodeId> = others.filter(|server| *server != primary).collect();
        let changed = primary != self.primary || backups != self.backups;
        changed.then_some(View { number: self.number + 1, primary, backups })
    }
}
