//! The released items of `splitbrain-macros`.

use test_support::released;

released! {
    mod splitbrain_macros: Compact data;
}
