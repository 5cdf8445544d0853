//! Joins processes on several machines for one search.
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
//! Nothing is encrypted, and a host is known by its address alone. The network between the machines
//! must be your own.

#![warn(missing_docs)]

mod carrier;
mod list;
mod sockets;

use std::sync::Arc;

use splitbrain::explore::Peers;

pub use list::Hosts;

#[expect(clippy::disallowed_types, reason = "how long to wait for others, never a verdict")]
type Clock = std::time::Instant;

/// Joins the others as the process with that number, and waits up to two minutes for them. A
/// thread for each of them stays until this process ends.
///
/// # Errors
/// A sentence when this process cannot listen at its address, or another does not come.
pub fn connect(hosts: &Hosts, me: usize) -> Result<Arc<dyn Peers>, String> {
    let sockets = sockets::open(hosts, me)?;
    let joined = carrier::Joined::over(sockets, hosts.clone(), me);
    Ok(Arc::new(joined.map_err(|error| format!("cannot join the other processes: {error}"))?))
}
