//! What both executables agree on.

/// The port of every node.
pub const PORT: u16 = 700;
/// The number of round trips of ping-pong.
pub const PINGS: u64 = 100_000;
/// The number of heartbeats to each follower, which take 300 virtual seconds.
pub const HEARTBEATS: u64 = 6_000;
pub const FOLLOWERS: [&str; 4] = ["a", "b", "c", "d"];
