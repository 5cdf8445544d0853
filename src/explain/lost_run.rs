//! A run that does not recover: behind its trace it goes on in calm, to an end or round for ever.

use crate::scenario::invariant::Violation;
use crate::system::situation::Situation;
use crate::system::starts::starts_in;
use crate::system::untyped::{AnyScenario, AnyStep};

/// A trace, and what happens behind it once it is calm. Stories, pictures and pages show all of it; a file
/// holds the trace alone.
#[derive(Clone)]
pub(crate) struct Unrecovered {
    /// The steps of the trace, and then those in calm.
    pub(crate) steps: Vec<AnyStep>,
    /// How many of them are the trace.
    pub(crate) calm: usize,
    /// What the trace breaks.
    pub(crate) violation: Violation,
    /// What is to be said of the run, each behind so many steps.
    pub(crate) remarks: Vec<(usize, String)>,
}

impl Unrecovered {
    /// The run behind a trace that leads `there`, if it breaks the invariant of that name, and that asks
    /// whether the system recovers.
    pub(crate) fn behind(
        scenario: &AnyScenario,
        trace: &[AnyStep],
        there: &Situation,
        invariant: Option<&str>,
    ) -> Option<Unrecovered> {
        let (violation, lost) = there.lost(scenario, invariant)?;
        let calm = trace.len();
        let hopeless = lost.hopeless.map(|behind| match behind {
            0 => hopeless_since(scenario, trace, &violation.invariant),
            behind => calm + behind,
        });
        let mut remarks = vec![(calm + lost.dropped, "faults stop here".to_string())];
        if let Some(again) = lost.again {
            remarks.push((calm + again, "what follows repeats for ever".to_string()));
        }
        // Of an end, and of a loop once it has begun, it goes without saying.
        let known = calm + lost.again.map_or(lost.steps.len(), |again| again + 1);
        if let Some(behind) = hopeless.filter(|behind| *behind < known) {
            remarks.push((behind, "from here on there is no way out".to_string()));
        }
        remarks.sort_by_key(|(behind, _)| *behind);
        let end = match lost.again {
            Some(again) => format!("and again from step {}", calm + again + 1 - starts_in(trace)),
            None => "and nothing happens any more".to_string(),
        };
        remarks.push((calm + lost.steps.len(), end));
        Some(Unrecovered { steps: [trace, &lost.steps].concat(), calm, violation, remarks })
    }
}

/// Behind how many steps of a trace, from there on to its end, no calm schedule recovers any more.
fn hopeless_since(scenario: &AnyScenario, trace: &[AnyStep], invariant: &str) -> usize {
    let is_hopeless = |taken: &usize| {
        Situation::behind(scenario, &trace[..*taken]).0.is_hopeless(scenario, invariant)
    };
    (starts_in(trace)..trace.len()).rev().take_while(is_hopeless).last().unwrap_or(trace.len())
}
