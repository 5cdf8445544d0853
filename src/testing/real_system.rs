//! Comparing a scenario with a real system in a test: trace validation and generated tests.

use crate::conformance::{GeneratedTests, Log, LogReport, check_untyped, generate_untyped};
use crate::protocol::Saved;
use crate::scenario::Scenario;
use crate::testing::progress::TestObserver;

/// # Testing an implementation
impl<P: Saved> Scenario<P> {
    /// Checks a log of a real system against the scenario, by searching for a run that explains it
    /// (trace validation): `scenario.check_log(&log).assert_conforms()`.
    ///
    /// For an example, see [chapter 8 of the guide](crate::guide::chapter_8).
    ///
    /// # Panics
    /// If the log cannot be read.
    #[doc(alias("trace validation", "conforms"))]
    #[track_caller]
    pub fn check_log(&self, log: &Log) -> LogReport {
        let mut observer = TestObserver::new(&self.name);
        match check_untyped(&self.erased_saved(), log, &mut |done, total| {
            observer.poll_count(done, total, "line")
        }) {
            Ok(report) => report,
            Err(why) => panic!("{why}"),
        }
    }

    /// Generates tests for a real system from the scenario:
    /// `scenario.generate_tests().suite.assert_passes(…)`.
    ///
    /// # Panics
    /// If the scenario is invalid, or memory runs out.
    #[doc(alias("gen_tests", "model-based testing"))]
    #[track_caller]
    pub fn generate_tests(&self) -> GeneratedTests {
        let system = [self.erased_saved().into_owned()];
        let mut observer = TestObserver::new(&self.name);
        match generate_untyped(&system, GeneratedTests::STATES, &mut |done, total| {
            observer.poll_count(done, total, "state")
        }) {
            Ok(GeneratedTests { stopped: Some(why), .. }) => panic!("{}: {why}", self.name),
            Err(why) => panic!("{}: {why}", self.name),
            Ok(tests) => tests,
        }
    }
}
