//! A connection that is closed forgets what it has not sent yet.

use yamux_0_13_3 as yamux;

#[path = "adapter.rs"]
pub mod adapter;
