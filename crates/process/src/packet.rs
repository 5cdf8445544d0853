//! The messages between nodes.

use std::fmt;
use std::hash::BuildHasher;
use std::marker::PhantomData;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use rustc_hash::FxBuildHasher;
use serde::de::{Error, Visitor};
use serde::ser::SerializeStruct;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use splitbrain::internal::Flow;
use splitbrain::{NodeId, data};

use crate::payload;

/// Returns the address of a node, in a range that is reserved for documentation (RFC 5737).
pub(crate) fn address(node: NodeId) -> Ipv4Addr {
    Ipv4Addr::new(192, 0, 2, node.0.wrapping_add(1))
}

/// Returns the IPv6 address of a node, in the range for documentation (RFC 3849).
pub(crate) fn ipv6_address(node: NodeId) -> Ipv6Addr {
    Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, u16::from(node.0) + 1)
}

pub(crate) fn node_ip(node: NodeId, is_ipv6: bool) -> IpAddr {
    if is_ipv6 { ipv6_address(node).into() } else { address(node).into() }
}

/// Implements `Serialize` so that JSON omits each optional field that has its default value, as
/// in older saved traces. `skip_serializing_if` would also omit it in postcard, which needs it.
macro_rules! serialize_fields {
    ($name:ident: $($field:ident),*; optional: $($optional:ident),*) => {
        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let $name { $($field,)* $($optional,)* } = self;
                let needs_all = !serializer.is_human_readable();
                $(let $optional = (needs_all || !is_default($optional)).then_some($optional);)*
                let count = [$(stringify!($field)),*].len() $(+ $optional.iter().len())*;
                let mut fields = serializer.serialize_struct(stringify!($name), count)?;
                $(fields.serialize_field(stringify!($field), $field)?;)*
                $(if let Some(value) = $optional {
                    fields.serialize_field(stringify!($optional), value)?;
                })*
                fields.end()
            }
        }
    };
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A payload. In JSON it is a string with one character per byte, so text stays readable.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(crate) struct Bytes(pub Vec<u8>);

impl fmt::Debug for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&payload::raw(&self.0))
    }
}

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.serialize_str(&self.0.iter().copied().map(char::from).collect::<String>())
        } else {
            serializer.serialize_bytes(&self.0)
        }
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
        struct BytesVisitor;
        impl Visitor<'_> for BytesVisitor {
            type Value = Bytes;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a string with one character per byte")
            }

            fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Bytes, E> {
                Ok(Bytes(bytes.to_vec()))
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<Bytes, E> {
                let bytes: Result<_, _> = text.chars().map(u8::try_from).collect();
                bytes.map(Bytes).map_err(|_| E::custom("a payload has a character above U+00FF"))
            }
        }
        if deserializer.is_human_readable() {
            deserializer.deserialize_str(BytesVisitor)
        } else {
            deserializer.deserialize_bytes(BytesVisitor)
        }
    }
}

/// Identifies a TCP connection for the whole run, whatever ports it reuses.
#[data(Copy)]
#[derive(Deserialize)]
pub(crate) struct Connection {
    pub client: NodeId,
    /// The incarnation of the client that opened it.
    pub incarnation: u64,
    /// Counts the connections of that incarnation.
    pub number: u32,
    /// The server's port.
    pub port: u16,
    #[serde(default)]
    pub is_ipv6: bool,
}

serialize_fields!(Connection: client, incarnation, number, port; optional: is_ipv6);

/// What one end of a connection says to the other. Segments arrive in order, each once.
#[data(Saved)]
pub(crate) enum Segment {
    Connect {
        from_port: u16,
    },
    Accept,
    Data {
        bytes: Bytes,
        /// A description that only the sender could make, because it depends on earlier segments.
        #[serde(default)]
        note: Option<String>,
    },
    /// The application has read this many more bytes, so the peer may send as many.
    Window(u32),
    Finish,
    Abort,
    /// A keepalive probe.
    Probe,
    /// The answer to one.
    Alive,
    /// The sender has set the size of a buffer.
    Buffers(BufferSizes),
    /// Asks for `Alive`, to learn that the earlier data has arrived. A closed socket ignores it.
    AckRequest,
}

/// `SO_SNDBUF` and `SO_RCVBUF` of one end of a connection, if the program has set them.
#[data(Copy, Default, Saved)]
pub(crate) struct BufferSizes {
    pub send: Option<u32>,
    pub receive: Option<u32>,
}

impl BufferSizes {
    /// Returns how many unread bytes this end can send. Each buffer has half of the `default`.
    pub fn capacity_to(self, receiver: BufferSizes, default: u32) -> u32 {
        self.send.unwrap_or(default / 2) + receiver.receive.unwrap_or(default.div_ceil(2))
    }
}

impl Segment {
    /// Returns whether real TCP sends this without a system call, and never retransmits it.
    pub fn is_bare_ack(&self) -> bool {
        matches!(
            self,
            Segment::Window(_)
                | Segment::Buffers(_)
                | Segment::Probe
                | Segment::Alive
                | Segment::AckRequest
        )
    }
}

#[data]
#[derive(Deserialize)]
pub(crate) struct Datagram {
    pub from_port: u16,
    pub to_port: u16,
    pub bytes: Bytes,
    #[serde(default)]
    pub is_ipv6: bool,
    /// The DSCP and ECN bits, which IPv4 calls the type of service.
    #[serde(default)]
    pub traffic_class: u8,
    /// The time to live, unless it is the default.
    #[serde(default)]
    pub hop_limit: Option<u8>,
    /// Whether its socket is connected to its destination, and so would notice a refusal.
    #[serde(default)]
    pub is_connected: bool,
}

serialize_fields!(Datagram: from_port, to_port, bytes; optional: is_ipv6, traffic_class, hop_limit, is_connected);

impl Datagram {
    /// Returns the answer of a closed port, unless the sender would ignore it.
    pub fn refusal(&self) -> Option<Unreachable> {
        let Datagram { from_port, to_port, is_ipv6, .. } = *self;
        self.is_connected.then_some(Unreachable { from_port, to_port, is_ipv6 })
    }
}

/// The ICMP error "port unreachable", with the ports of the datagram that it answers.
#[data(Copy, Saved)]
pub(crate) struct Unreachable {
    pub from_port: u16,
    pub to_port: u16,
    pub is_ipv6: bool,
}

/// What a TCP packet carries besides its connection.
#[data(Saved)]
pub(crate) enum Tcp {
    /// A segment and its position in the stream, from 0.
    Segment(u32, Segment),
    /// This many segments have arrived.
    Ack(u32),
    /// The sender does not know the connection.
    Reset,
}

#[data(Saved)]
pub(crate) enum Body {
    Udp(Datagram),
    Tcp {
        connection: Connection,
        /// The incarnation of the server that answered, once the sender knows it. This stands in
        /// for initial sequence numbers: a restarted server cannot continue an old stream.
        server: Option<u64>,
        tcp: Tcp,
    },
    Unreachable(Unreachable),
}

/// A TCP segment or a UDP datagram in flight. Its `Debug` output is what traces show.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent, bound = "")]
pub struct Packet<P> {
    pub(crate) body: Body,
    #[serde(skip)]
    program: PhantomData<fn() -> P>,
}

impl<P> Packet<P> {
    pub(crate) fn new(body: Body) -> Packet<P> {
        Packet { body, program: PhantomData }
    }

    pub(crate) fn flow(&self) -> Flow {
        let connection = match &self.body {
            Body::Tcp { connection, .. } => FxBuildHasher.hash_one(connection),
            // Later datagrams can overtake one that is held.
            Body::Udp(datagram) => FxBuildHasher.hash_one(datagram),
            Body::Unreachable(error) => FxBuildHasher.hash_one(error),
        };
        Flow { connection, has_data: !self.payload().is_empty() }
    }

    /// Returns whether it asks for a TCP connection.
    pub fn is_connect(&self) -> bool {
        matches!(self.body, Body::Tcp { tcp: Tcp::Segment(_, Segment::Connect { .. }), .. })
    }

    /// Returns whether it accepts a TCP connection.
    pub fn is_accept(&self) -> bool {
        matches!(self.body, Body::Tcp { tcp: Tcp::Segment(_, Segment::Accept), .. })
    }

    /// Returns the application's bytes, which are empty for a control segment.
    pub fn payload(&self) -> &[u8] {
        match &self.body {
            Body::Udp(Datagram { bytes, .. })
            | Body::Tcp { tcp: Tcp::Segment(_, Segment::Data { bytes, .. }), .. } => &bytes.0,
            Body::Tcp { .. } | Body::Unreachable(_) => &[],
        }
    }
}

pub(crate) fn fmt_body(
    body: &Body,
    custom: fn(u16, &[u8]) -> Option<String>,
    f: &mut fmt::Formatter<'_>,
) -> fmt::Result {
    let (Connection { number, port, is_ipv6, .. }, tcp) = match body {
        Body::Udp(Datagram { to_port, bytes: Bytes(bytes), .. }) => {
            let text = custom(*to_port, bytes).unwrap_or_else(|| payload::raw(bytes));
            return write!(f, "udp {text}");
        }
        Body::Tcp { connection, tcp, .. } => (*connection, tcp),
        Body::Unreachable(error) => return write!(f, "udp port {} unreachable", error.to_port),
    };
    write!(f, "#{number} ")?;
    match tcp {
        Tcp::Segment(_, Segment::Connect { .. }) if is_ipv6 => write!(f, "SYN to IPv6 port {port}"),
        Tcp::Segment(_, Segment::Connect { .. }) => write!(f, "SYN to port {port}"),
        Tcp::Segment(_, Segment::Accept) => f.write_str("SYN-ACK"),
        Tcp::Segment(_, Segment::Data { bytes: Bytes(bytes), note }) => {
            let text = custom(port, bytes).or_else(|| note.clone());
            f.write_str(&text.unwrap_or_else(|| payload::stream(bytes)))
        }
        Tcp::Segment(_, Segment::Window(bytes)) => write!(f, "window +{bytes}"),
        Tcp::Segment(_, Segment::Buffers(_)) => write!(f, "buffer sizes"),
        Tcp::Segment(_, Segment::Finish) => f.write_str("FIN"),
        Tcp::Segment(_, Segment::Probe) => f.write_str("keepalive"),
        Tcp::Segment(_, Segment::AckRequest) => f.write_str("ACK request"),
        Tcp::Segment(_, Segment::Alive) => f.write_str("keepalive ACK"),
        Tcp::Segment(_, Segment::Abort) | Tcp::Reset => f.write_str("RST"),
        Tcp::Ack(segments) => write!(f, "ACK {segments}"),
    }
}
