//! Comparing a scenario with a real system in a test: trace validation and generated tests.

use crate::conformance::{Covering, Followed, Log, covering, followed};
use crate::protocol::Saved;
use crate::scenario::Scenario;
use crate::testing::watch::CheckWatch;

impl<P: Saved> Scenario<P> {
    /// Checks a log of a real system against the scenario, by searching for a run that explains it
    /// (trace validation): `scenario.follow(&log).assert_fits()`.
    ///
    /// # Panics
    /// If the log cannot be read.
    #[doc(alias("check_log", "trace validation", "conforms"))]
    #[track_caller]
    pub fn follow(&self, log: &Log) -> Followed {
        let mut watch = CheckWatch::over(&self.name);
        match followed(&self.saved_system(), log, &mut |done, all| watch.counts(done, all, "line"))
        {
            Ok(followed) => followed,
            Err(why) => panic!("{why}"),
        }
    }

    /// Generates tests for a real system from the scenario:
    /// `scenario.cover().suite.assert_passes(…)`.
    ///
    /// # Panics
    /// If the scenario is invalid, or memory runs out.
    #[doc(alias("gen_tests", "model-based testing"))]
    #[track_caller]
    pub fn cover(&self) -> Covering {
        let (system, mut watch) =
            ([self.saved_system().into_owned()], CheckWatch::over(&self.name));
        match covering(&system, Covering::STATES, &mut |done, all| watch.counts(done, all, "state"))
        {
            Ok(Covering { stopped: Some(why), .. }) | Err(why) => panic!("{}: {why}", self.name),
            Ok(covering) => covering,
        }
    }
}
