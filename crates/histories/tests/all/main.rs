//! The readers and the checks, through the public interface.

mod collections;
mod damaged_logs;
mod format_inference;
mod formats;
mod linearize;
#[cfg(feature = "online")]
mod online;
mod timeouts;
mod transactions;
mod workloads;

use splitbrain_histories::objects::{Checked, HistoryVerdict, Options, check};

fn checked(text: &str, options: &Options) -> Checked {
    let result = check(text, options, &mut |_| true);
    result.unwrap_or_else(|error| panic!("{error}\n{text}")).expect("nothing stops it")
}

fn verdict(checked: &Checked) -> &'static str {
    match checked.looked.told {
        HistoryVerdict::Violated { .. } => "violated",
        _ if checked.ambiguity.is_some() => "inconclusive",
        HistoryVerdict::Inconclusive { .. } => "inconclusive",
        HistoryVerdict::Vacuous { .. } => "vacuous",
        HistoryVerdict::Holds => "holds",
    }
}
