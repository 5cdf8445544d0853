//! Checks of other crates' types, through `splitbrain::adapters`.

mod documents;
mod known;
mod machines;
mod random;
mod unreplayable;
