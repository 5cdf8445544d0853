//! The readers and the checks, through the public interface.

mod collections;
mod guesses;
mod linearize;
mod shapes;
mod transactions;
mod workloads;

use splitbrain_histories::objects::{Checked, Options, Told, check};

fn checked(text: &str, options: &Options) -> Checked {
    let result = check(text, options, &mut |_| true);
    result.unwrap_or_else(|error| panic!("{error}\n{text}")).expect("nothing stops it")
}

fn verdict(checked: &Checked) -> &'static str {
    match checked.looked.told {
        Told::Violated { .. } => "violated",
        _ if checked.ambiguity.is_some() => "inconclusive",
        Told::Inconclusive { .. } => "inconclusive",
        Told::Vacuous { .. } => "vacuous",
        Told::Holds => "holds",
    }
}
