//! [yamux](https://docs.rs/yamux): many streams over one connection, here between two splitbrain
//! nodes.
//!
//! One adapter runs both versions. In 0.13.3, closing a connection discards the data that its
//! streams have written and that it has not sent yet.
//! [The fix](https://github.com/libp2p/rust-yamux/pull/194) is in 0.13.4.
//!
//! Not covered: pings, with which yamux measures real time, and messages larger than a window.

pub mod v0_13_3;
pub mod v0_14_1;
mod wire;
