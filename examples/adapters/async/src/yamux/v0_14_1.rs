//! All written data arrives.

use yamux_0_14_1 as yamux;

#[path = "adapter.rs"]
pub mod adapter;
