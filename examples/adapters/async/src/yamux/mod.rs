//! [yamux](https://docs.rs/yamux): many streams over one connection. It asks for a connection, and
//! gets one between two splitbrain nodes.
//!
//! One adapter runs both versions. In 0.13.3 a connection that is closed forgets what its streams
//! have written and it has not sent yet.
//! [The change that mended it](https://github.com/libp2p/rust-yamux/pull/194) is in 0.13.4.
//!
//! Not used: pings, with which yamux measures real time, and letters larger than a window.

pub mod v0_13_3;
pub mod v0_14_1;
mod wire;
