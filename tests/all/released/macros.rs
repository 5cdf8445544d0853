//! The released items of `splitbrain-macros`.

include!("macro.rs");

released! {
    mod splitbrain_macros: Compact data;
}
