//! The bounds that most checks of a model share, so that each check takes one line.

use crate::check::Engine;
use crate::check::print::{BriefBound, abbreviate_bounds};
use crate::report::{Assumption, SystemReport};

/// The bounds of most checks by one engine. A check states only those in which it differs.
pub(super) struct UsualBounds(Vec<BriefBound>);

impl UsualBounds {
    pub(super) fn new(checks: &[(SystemReport, Engine, Vec<Assumption>)], simulated: bool) -> Self {
        let checks = checks.iter().filter(|check| (check.1 == Engine::Simulate) == simulated);
        let all = Vec::from_iter(checks.map(|(.., bounds)| abbreviate_bounds(bounds)));

        let mut usual = Vec::new();
        for bound in all.iter().flatten() {
            let users = all.iter().filter(|own| own.contains(bound)).count();
            // A check without a limit of this kind could not state that it differs.
            let is_limited = all.iter().all(|own| own.iter().any(|it| it.kind == bound.kind));
            if 2 * users > all.len() && is_limited && !usual.contains(bound) {
                usual.push(bound.clone());
            }
        }
        UsualBounds(usual)
    }

    pub(super) fn describe(&self) -> Vec<String> {
        self.0.iter().map(|bound| bound.text.clone()).collect()
    }

    /// Describes the bounds of a check that are not the usual ones.
    pub(super) fn differences(&self, bounds: &[Assumption]) -> Vec<String> {
        let own = abbreviate_bounds(bounds).into_iter().filter(|bound| !self.0.contains(bound));
        own.map(|bound| bound.text).collect()
    }
}
