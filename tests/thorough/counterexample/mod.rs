//! Confirming, saving and replaying failures.

mod confirmation;
mod panic_lines;
mod reasons;
mod saved_values;
