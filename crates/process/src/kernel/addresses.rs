//! Socket addresses, host names and routes.
//!
//! Within the kernel, an IPv4-mapped address is always stored as an IPv4 address.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use libc::*;
use splitbrain::NodeId;

use super::descriptors::Id;
use super::interfaces::{ETHERNET, Interface};
use super::sockets::{Domain, Socket};
use super::{Kernel, Result, Stop, errno, unsupported};
use crate::packet::node_ip;
use crate::supervision::Task;

/// An address as the program sees it.
#[derive(Clone)]
pub(crate) enum Address {
    Ip(SocketAddr),
    Unix(UnixName),
    Netlink {
        port: u32,
        groups: u32,
    },
    /// `AF_UNSPEC`, with what its bytes mean in IPv4.
    Unspecified(Option<SocketAddr>),
}

impl Address {
    /// Returns its `sockaddr`.
    pub fn encode(&self) -> Vec<u8> {
        let [ipv4, ipv6, unix] =
            [AF_INET, AF_INET6, AF_UNIX].map(|family| (family as sa_family_t).to_ne_bytes());
        match self {
            Address::Unspecified(_) => vec![0; size_of::<sa_family_t>()],
            Address::Netlink { port, groups } => {
                [AF_NETLINK as u32, *port, *groups].map(u32::to_ne_bytes).concat()
            }
            Address::Ip(SocketAddr::V4(address)) => {
                let padding = [0; 8];
                [&ipv4[..], &address.port().to_be_bytes(), &address.ip().octets(), &padding]
                    .concat()
            }
            Address::Ip(SocketAddr::V6(address)) => {
                let [flow, scope] = [address.flowinfo(), address.scope_id()].map(u32::to_ne_bytes);
                [&ipv6[..], &address.port().to_be_bytes(), &flow, &address.ip().octets(), &scope]
                    .concat()
            }
            Address::Unix(UnixName::Unnamed) => unix.to_vec(),
            Address::Unix(UnixName::Path(path)) => {
                [&unix[..], &super::fs::encoding::encode(path), b"\0"].concat()
            }
            Address::Unix(UnixName::Abstract(name)) => [&unix[..], b"\0", name].concat(),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) enum UnixName {
    #[default]
    Unnamed,
    Path(String),
    Abstract(Vec<u8>),
}

/// The node that a packet reaches, and the addresses that it has there.
pub(super) struct Route {
    pub node: NodeId,
    pub from: SocketAddr,
    pub to: SocketAddr,
}

pub(crate) fn loopback(is_ipv6: bool) -> IpAddr {
    if is_ipv6 { Ipv6Addr::LOCALHOST.into() } else { Ipv4Addr::LOCALHOST.into() }
}

pub(crate) fn wildcard(is_ipv6: bool) -> IpAddr {
    if is_ipv6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }
}

pub(crate) fn to_ipv6(ip: IpAddr) -> Ipv6Addr {
    match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped(),
        IpAddr::V6(ip) => ip,
    }
}

/// Returns whether a socket that is bound to `local` receives what is sent to `to`.
pub(super) fn covers(local: SocketAddr, is_dual_stack: bool, to: SocketAddr) -> bool {
    let has_version = local.is_ipv6() == to.is_ipv6() || local.is_ipv6() && is_dual_stack;
    local == to || local.port() == to.port() && local.ip().is_unspecified() && has_version
}

impl Socket {
    pub(super) fn is_bound_to(&self, to: SocketAddr) -> bool {
        self.local.is_some_and(|local| covers(local, self.is_dual_stack(), to))
    }

    /// Returns whether `SO_BINDTODEVICE` permits packets to this address.
    pub(super) fn uses_interface_of(&self, ip: IpAddr) -> bool {
        [0, Interface::of(ip).index as i32].contains(&self.option((SOL_SOCKET, SO_BINDTOIFINDEX)))
    }

    pub(super) fn unbound_address(&self) -> SocketAddr {
        SocketAddr::new(wildcard(self.domain == Domain::Ipv6), 0)
    }

    /// Converts an address to the socket's family.
    pub(super) fn export(&self, mut address: SocketAddr) -> Address {
        if self.domain == Domain::Ipv6 {
            address.set_ip(to_ipv6(address.ip()).into());
        }
        Address::Ip(address)
    }

    /// Checks the family of an address from the program, and converts it to the kernel's form.
    pub(super) fn import(&self, address: &Address) -> Result<SocketAddr> {
        match (self.domain, address) {
            (Domain::Ipv4, Address::Ip(address @ SocketAddr::V4(_)))
            | (Domain::Ipv6, Address::Ip(address @ SocketAddr::V6(_))) => {
                Ok(SocketAddr::new(address.ip().to_canonical(), address.port()))
            }
            (Domain::Ipv6, Address::Ip(_)) => errno(EINVAL),
            _ => errno(EAFNOSUPPORT),
        }
    }

    /// Like `import`, but an IPv6 socket may send datagrams to a plain IPv4 address.
    pub(super) fn import_destination(&self, address: &Address) -> Result<SocketAddr> {
        match address {
            Address::Ip(address @ SocketAddr::V4(_)) if self.is_udp() => Ok(*address),
            _ => self.import(address),
        }
    }
}

impl Kernel {
    /// Returns the address of a host name.
    pub fn resolve(&self, name: &str, is_ipv6: bool) -> Option<IpAddr> {
        let node = self.names.iter().position(|host| host.eq_ignore_ascii_case(name));
        let known = node.map(|node| node_ip(NodeId::at(node), is_ipv6));
        known.or((name == "localhost").then_some(loopback(is_ipv6)))
    }

    pub(super) fn is_local(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || ip == node_ip(self.me, ip.is_ipv6())
    }

    pub(super) fn node_at(&self, ip: IpAddr) -> Result<NodeId> {
        let mut nodes = (0..self.names.len()).map(NodeId::at);
        let node = nodes.find(|node| node_ip(*node, ip.is_ipv6()) == ip);
        node.or(ip.is_loopback().then_some(self.me)).ok_or(Stop::Errno(ENETUNREACH))
    }

    /// Returns whether the port of `to` is bound only on the node's own address. A healthcheck
    /// reaches such a port on `localhost` too.
    fn is_only_public(&self, to: SocketAddr) -> bool {
        let bound = self.sockets().filter_map(|(_, socket)| socket.local);
        let ips = Vec::from_iter(bound.filter(|it| it.port() == to.port()).map(|it| it.ip()));
        ips.contains(&node_ip(self.me, to.is_ipv6()))
            && !ips.iter().any(|ip| ip.is_unspecified() || *ip == to.ip())
    }

    /// Finds the route to `to`, and binds an ephemeral port if the socket has none. `source`
    /// overrides the address that the socket is bound to.
    pub(super) fn route(
        &mut self,
        id: Id,
        source: Option<IpAddr>,
        mut to: SocketAddr,
    ) -> Result<Route> {
        let is_ipv6 = to.is_ipv6();
        let is_healthcheck = self.process().is_healthcheck;
        let socket = self.socket_ref(id);
        let is_broadcast = to.ip() == Ipv4Addr::BROADCAST
            || to.ip() == ETHERNET.broadcast() && self.model.has_interfaces();
        if is_broadcast && !socket.has(SOL_SOCKET, SO_BROADCAST) {
            return errno(if socket.is_udp() { EACCES } else { ENETUNREACH });
        }
        if to.ip().is_multicast() || is_broadcast {
            return unsupported("multicast or broadcast");
        }
        if to.ip().is_unspecified() {
            to.set_ip(loopback(is_ipv6));
        }
        if let Task::Healthcheck(target) = self.task
            && to.ip().is_loopback()
        {
            to.set_ip(node_ip(target, is_ipv6));
        }
        if is_healthcheck && to.ip().is_loopback() && self.is_only_public(to) {
            to.set_ip(node_ip(self.me, is_ipv6));
        }
        let bound = socket.local.unwrap_or(socket.unbound_address()).ip();
        if is_ipv6 && bound.is_ipv4() {
            return errno(EAFNOSUPPORT);
        }
        if !is_ipv6 && bound.is_ipv6() && !(bound.is_unspecified() && socket.is_dual_stack()) {
            return errno(ENETUNREACH);
        }
        let node = self.node_at(to.ip())?;
        if !socket.uses_interface_of(to.ip()) || !bound.is_unspecified() && !self.is_local(bound) {
            return errno(ENETUNREACH);
        }
        let default_source = Interface::of(to.ip()).ip(self.me, is_ipv6);
        let source = source.unwrap_or(if bound.is_unspecified() { default_source } else { bound });
        if node != self.me && source.is_loopback() {
            return if is_ipv6 {
                unsupported("a packet from ::1 to another host")
            } else {
                errno(EINVAL)
            };
        }
        Ok(Route { node, from: SocketAddr::new(source, self.ensure_bound(id)?), to })
    }
}
