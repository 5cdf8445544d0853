//! Checks of other crates' types, through `splitbrain::adapters`.

mod crdts;
mod documents;
mod known;
mod machines;
mod packets;
mod random;
mod templates;
mod unreplayable;
