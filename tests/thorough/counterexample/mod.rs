//! Confirming, saving and replaying failures.

mod confirmation;
mod saved_values;
