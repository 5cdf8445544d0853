//! The scenarios of a model that tests can afford.

use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::engine::NoObserver;
use splitbrain::simulate::Campaign;

use crate::engine::narrow_scenarios;

pub fn requests(model: &dyn AnyModel, engine: Engine) -> Vec<Request> {
    let scenarios = narrow_scenarios(model, engine);
    let request = |name: &str| Request { scenario: name.to_string(), ..Request::default() };
    scenarios.map(|info| request(info.name)).collect()
}

/// Simulates `runs` runs, none of which may fail or run a buggy line.
pub fn simulate(model: &dyn AnyModel, request: &Request, runs: u64) -> Verdict {
    let campaign = Campaign::new(runs, 1);
    let report = model.simulate(request, &campaign, None, &mut NoObserver).expect("it is listed");
    let is_correct = report.failure.is_none() && report.marks.is_empty();
    assert!(is_correct, "{} {request:?}: {}", model.name(), report.verdict);
    report.verdict
}
