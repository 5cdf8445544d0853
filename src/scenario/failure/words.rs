//! Words the reason of a violation. Nothing reads these words back, so they may change.
//!
//! ```text
//! after faults stop, a run ends: n0's handler panicked: overflow
//! └────────── context ─────────┘ └─────── cause ──────┘ └ text ┘
//! ```

use std::fmt::{self, Display};

use crate::protocol::Protocol;
use crate::scenario::Scenario;
use crate::scenario::failure::{
    Cause, Context, Details, Loss, PanicSource, Reason, Unrecovering, Violation,
};
use crate::util::words::pluralize;

impl Violation {
    /// Returns the reason as reports show it, with the names of nodes.
    pub(crate) fn describe<P: Protocol>(&self, scenario: &Scenario<P>) -> String {
        if self.is_signed() {
            return self.reason.clone();
        }

        // A process knows only host names, so its panic has no ids.
        if self.is_handler_panic() && scenario.runtime_kind().is_programs() {
            let (before, after) = self.details.words();
            return scenario.with_node_names(&before) + self.own_text() + after;
        }
        scenario.with_node_names(&self.reason)
    }

    /// Returns a copy whose reason is as reports show it.
    pub(crate) fn to_described<P: Protocol>(&self, scenario: &Scenario<P>) -> Violation {
        Violation { reason: self.describe(scenario), ..self.clone() }
    }

    /// Returns the cause and the text, without the context.
    pub(super) fn reason_in_last_state(&self) -> String {
        self.details.cause.words() + self.own_text()
    }
}

impl Details {
    /// Returns the engine's words before and after the text.
    pub(super) fn words(&self) -> (String, &'static str) {
        let cause = self.cause.words();
        match &self.context {
            Context::Steps => (cause, ""),
            Context::Repetition(noticed) => (format!("{noticed}; {cause}"), ""),
            Context::Recovery(run) => {
                let ending = run.ending.as_ref().map(|ending| format!("{ending}: "));
                let outlook = "; it could recover, but nothing forces it to";
                let before = run.lasting_faults() + &ending.unwrap_or_default() + &cause;
                (before, if run.could_recover { outlook } else { "" })
            }
        }
    }
}

impl Unrecovering {
    fn lasting_faults(&self) -> String {
        let cuts = self.cuts;
        let lost = match self.loss {
            Loss::Assumed => return "once calm, ".to_string(),
            Loss::None => None,
            Loss::Messages(count) => Some(pluralize(count, "message")),
            Loss::Uncounted => Some("messages".to_string()),
        };
        match lost {
            None if cuts.is_empty() => "after faults stop, ".to_string(),
            None => format!("after faults stop except for the cut {cuts}, "),
            Some(lost) if cuts.is_empty() => format!("after faults stop with {lost} lost, "),
            Some(lost) => {
                format!("after faults stop except for the cut {cuts} and with {lost} lost, ")
            }
        }
    }
}

impl Cause {
    fn words(&self) -> String {
        match self {
            Cause::Predicate | Cause::Signed(_) | Cause::Undecided | Cause::Ambiguous => {
                String::new()
            }
            Cause::Panic { source, .. } => match source {
                PanicSource::Handler(node) => format!("{node}'s handler panicked: "),
                PanicSource::TransitionSystem => "the transition system panicked: ".to_string(),
                PanicSource::Goal(goal) => format!("the goal `{goal}` panicked: "),
                PanicSource::Check => "its check panicked: ".to_string(),
            },
            Cause::Unconverged(time) => format!("without further faults, not within {time}: "),
            Cause::Nondeterminism => "the handler of `".to_string(),
            Cause::TwoViews => "equal changes give two views: ".to_string(),
            Cause::Fairness => "the specification's ".to_string(),
        }
    }
}

impl Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.cause.words(), self.text)
    }
}
