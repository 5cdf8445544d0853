//! Interns names and descriptions, which a scenario stores as `&'static str`.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// Returns a copy of `text` that lives until the process exits. Equal texts share one copy, so
/// building a scenario repeatedly uses no more memory.
pub(crate) fn intern(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    texts.get(text).copied().unwrap_or_else(|| {
        let copy: &'static str = text.to_string().leak();
        texts.insert(copy);
        copy
    })
}
