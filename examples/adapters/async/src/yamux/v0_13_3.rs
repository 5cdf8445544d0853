//! Closing a connection discards unsent data.

use yamux_0_13_3 as yamux;

#[path = "adapter.rs"]
pub mod adapter;
