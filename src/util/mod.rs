//! General helpers, which know nothing about protocols.
//!
//! - `graph`, `lists`, `offset_index`, `vec_map`: algorithms and collections.
//! - `parallel`: runs work on several threads; `random`: reproducible sampling.
//! - `scan`: finds the literals and ids in `Debug` output; `shape`: parses it; `changes`: compares two
//!   such values.
//! - `columns`: the width of text in a terminal, and wrapping; `style`: its colours.
//! - `names`, `words`, `shell`: suggestions, plurals and quoting for messages; `markup`: escaping for HTML and XML.
//! - `input`: decodes files, within limits on their size.
//! - `errors`: what the error types share.
//! - `function_id`: identifies a user's function across processes, and `checksum` the build.
//! - `exact`: large integers in JSON; `folder`: folders that survive a power failure.

pub(crate) mod changes;
pub(crate) mod checksum;
pub mod columns;
pub(crate) mod errors;
pub mod exact;
pub(crate) mod folder;
pub(crate) mod function_id;
pub(crate) mod graph;
pub mod input;
pub(crate) mod lists;
pub(crate) mod markup;
pub(crate) mod names;
pub(crate) mod offset_index;
pub(crate) mod parallel;
pub(crate) mod random;
pub(crate) mod scan;
pub(crate) mod shape;
pub mod shell;
pub(crate) mod style;
pub(crate) mod vec_map;
pub(crate) mod words;

/// Returns whether a field has its default value, which JSON output omits.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
