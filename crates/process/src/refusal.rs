//! What the simulated kernel refuses although Linux would serve it. A program may fail for that
//! reason alone; `exit` decides whether it has.

use std::fmt;

use splitbrain::data;

#[data(Saved)]
pub(crate) enum Refused {
    /// A path outside of the readable folders. The real machine may lack it too.
    Path(String),
    /// The system call with this name, with `ENOSYS`.
    Call(String),
    /// The `prctl` operation with this name.
    Prctl(String),
    /// The system call with this name, which root could make.
    Privilege(String),
    Netlink,
    /// A mapping of this many bytes.
    Reservation(usize),
    /// A mapping at a fixed address that a guest cannot have.
    Address,
    /// The same address as a hint, so that the mapping is elsewhere.
    AddressHint,
    UnixDatagrams,
    /// A flag, an option or a call, by its name in C, that many real systems lack too.
    Option(String),
}

impl Refused {
    /// Returns what an error message about this refusal would contain. Runtimes differ in the case
    /// of the first letter.
    pub fn symptoms(&self) -> Vec<&str> {
        match self {
            Refused::Path(path) => vec![path],
            Refused::Call(_) => vec!["unction not implemented", "ENOSYS"],
            Refused::Privilege(_) => vec!["peration not permitted", "EPERM"],
            Refused::Prctl(_) => vec!["prctl"],
            Refused::Netlink => {
                vec!["family not supported", "EAFNOSUPPORT", "uv_interface_addresses"]
            }
            Refused::Reservation(_) | Refused::Address | Refused::AddressHint => Vec::new(),
            Refused::UnixDatagrams => vec!["ocket type not supported"],
            Refused::Option(name) => vec![name, "peration not supported", "rotocol not "],
        }
    }
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refused::Path(path) => f.write_str(path),
            Refused::Call(name) | Refused::Option(name) => write!(f, "`{name}`"),
            Refused::Privilege(call) => write!(f, "root's right to `{call}`"),
            Refused::Prctl(operation) => write!(f, "the `prctl` operation {operation}"),
            Refused::Netlink => f.write_str("a netlink socket"),
            Refused::Reservation(bytes) => {
                write!(f, "an `mmap` of {} GiB", bytes.div_ceil(1 << 30))
            }
            Refused::Address | Refused::AddressHint => {
                f.write_str("an `mmap` at an address above 42 TiB")
            }
            Refused::UnixDatagrams => f.write_str("a Unix datagram socket"),
        }
    }
}

/// The runtimes that make probes of their own.
#[data(Copy, Saved)]
pub(crate) enum Runtime {
    Go,
    Jvm,
    Node,
    Other,
}

/// The last refusal of its kind, as of the failure of the node.
#[data(Saved)]
pub(crate) struct Refusal {
    pub what: Refused,
    /// The runtime of the process that asked.
    pub runtime: Runtime,
    /// The number of system calls that the node has made since.
    pub calls_since: u64,
    /// How long it has waited since.
    pub micros_since: u64,
    /// Whether it has since read from a peer, from stdin or, after a restart, from its disk.
    pub has_read_since: bool,
    /// Whether it has since looked up a host or opened an IP socket.
    pub has_resolved_since: bool,
}
