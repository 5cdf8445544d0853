//! Connects processes on several machines for a distributed search.
//!
//! ```no_run
//! use splitbrain::explore::Limits;
//! use splitbrain_hosts::{Hosts, connect};
//!
//! let hosts: Hosts = "127.0.0.1:7001\n127.0.0.1:7002".parse()?;
//! let limits = Limits { peers: Some(connect(&hosts, 0)?), ..Limits::default() };
//! # Ok::<(), String>(())
//! ```
//!
//! Traffic is not encrypted, and hosts are identified only by address. Use a trusted network.

#![warn(missing_docs)]

mod list;
mod sockets;
mod transport;

use std::sync::Arc;

use splitbrain::explore::Peers;

pub use list::Hosts;

#[expect(clippy::disallowed_types, reason = "how long to wait for others, never a verdict")]
type Clock = std::time::Instant;

/// Connects to the other processes as process `me`, waiting up to two minutes for them. The threads
/// for each peer run until this process exits.
///
/// # Errors
/// Returns an error message if this process cannot listen on its address, or if a peer does not
/// connect.
pub fn connect(hosts: &Hosts, me: usize) -> Result<Arc<dyn Peers>, String> {
    let sockets = sockets::open(hosts, me)?;
    let peers = transport::TcpPeers::new(sockets, hosts.clone(), me);
    Ok(Arc::new(peers.map_err(|error| format!("cannot join the other processes: {error}"))?))
}
