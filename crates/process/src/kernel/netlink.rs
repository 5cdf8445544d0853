//! Netlink sockets of `NETLINK_ROUTE`, which list interfaces, addresses and routes.

use std::net::IpAddr;

use libc::*;

use super::addresses::Address;
use super::datagrams::Message;
use super::descriptors::Id;
use super::interfaces::{ETHERNET, INTERFACES, Interface, LOOPBACK, QUEUE_LENGTH};
use super::options::until_nul;
use super::sockets::field;
use super::{Kernel, Result, Stop, errno, unsupported};

const HEADER_SIZE: usize = size_of::<nlmsghdr>();
const ATTRIBUTE_HEADER_SIZE: usize = 4;
const ALIGNMENT: usize = 4;
/// The sizes of `ifinfomsg` and `rtmsg`, which attributes follow.
const LINK_SIZE: usize = 16;
const ROUTE_SIZE: usize = 12;
/// The types of messages come in groups: new, delete, get and set.
const TYPES_PER_OBJECT: u16 = 4;

/// The address of the kernel, and of an unbound socket.
pub(super) const KERNEL: Address = Address::Netlink { port: 0, groups: 0 };

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = ATTRIBUTE_HEADER_SIZE + value.len();
    let mut bytes = [&(length as u16).to_ne_bytes(), &kind.to_ne_bytes(), value].concat();
    bytes.resize(length.next_multiple_of(ALIGNMENT), 0);
    bytes
}

/// Returns the value of an attribute in the list that starts at `offset`.
fn find_attribute(body: &[u8], mut offset: usize, kind: u16) -> Result<&[u8]> {
    loop {
        let length = usize::from(u16::from_ne_bytes(field(body, offset)?));
        let value = body.get(offset + ATTRIBUTE_HEADER_SIZE..offset + length);
        let value = value.ok_or(Stop::Errno(EINVAL))?;
        if field(body, offset + 2)? == kind.to_ne_bytes() {
            return Ok(value);
        }
        offset += length.next_multiple_of(ALIGNMENT);
    }
}

fn ip_attribute(kind: u16, ip: IpAddr) -> Vec<u8> {
    match ip {
        IpAddr::V4(ip) => attribute(kind, &ip.octets()),
        IpAddr::V6(ip) => attribute(kind, &ip.octets()),
    }
}

fn family(is_ipv6: bool) -> u8 {
    (if is_ipv6 { AF_INET6 } else { AF_INET }) as u8
}

impl Kernel {
    /// Binds a port and returns it. For 0, that is the pid or else a negative number.
    pub(super) fn bind_netlink(&mut self, id: Id, address: Address) -> Result<u32> {
        let Address::Netlink { port: wanted, groups } = address else { return errno(EINVAL) };
        let pid = self.process().id as u32;
        let (bound, old_groups) = self.socket_at(id).netlink;
        let is_free = |port: &u32| self.find_socket(|other| other.netlink.0 == *port).is_none();
        let port = match (bound, wanted) {
            (0, 0) => [pid].into_iter().chain((1..u32::MAX).rev()).find(is_free),
            (0, _) => Some(wanted).filter(is_free),
            _ if wanted == 0 || wanted == bound => Some(bound),
            _ => return errno(EINVAL),
        };
        let port = port.ok_or(Stop::Errno(EADDRINUSE))?;
        self.socket_at(id).netlink = (port, groups | old_groups);
        Ok(port)
    }

    /// Checks a destination, and returns the socket's own port.
    pub(super) fn connect_netlink(&mut self, id: Id, to: Address) -> Result<u32> {
        match to {
            Address::Netlink { port: 0, groups: 0 } => self.bind_netlink(id, KERNEL),
            Address::Netlink { .. } => errno(EPERM),
            _ => errno(EINVAL),
        }
    }

    pub(super) fn send_netlink(&mut self, id: Id, bytes: &[u8], to: Option<Address>) -> Result {
        let port = self.connect_netlink(id, to.unwrap_or(KERNEL))?;
        let mut offset = 0;
        while let Ok(length) = field(bytes, offset).map(u32::from_ne_bytes)
            && let Some(request) = bytes[offset..].get(..length as usize)
            && request.len() >= HEADER_SIZE
        {
            for payload in self.replies(request, port)?.into_iter().filter(|it| !it.is_empty()) {
                self.enqueue(id, Message { from: Some(KERNEL), payload, ..Message::default() });
            }
            offset += request.len().next_multiple_of(ALIGNMENT);
        }
        Ok(bytes.len())
    }

    /// Returns the datagram with the answer and the one with the status. Either may be empty.
    fn replies(&self, request: &[u8], port: u32) -> Result<[Vec<u8>; 2]> {
        let (header, body) = request.split_at(HEADER_SIZE);
        let [kind, flags] = [field(header, 4)?, field(header, 6)?].map(u16::from_ne_bytes);
        let sequence: [u8; 4] = field(header, 8)?;
        let has = |flag| i32::from(flags) & flag != 0;
        let message = |kind: i32, flags: i32, body: &[u8]| {
            let length = ((HEADER_SIZE + body.len()) as u32).to_ne_bytes();
            let [kind, flags] = [kind as u16, flags as u16].map(u16::to_ne_bytes);
            [&length[..], &kind, &flags, &sequence, &port.to_ne_bytes(), body].concat()
        };
        let status = |error: i32, quoted: &[u8]| {
            message(NLMSG_ERROR, 0, &[&(-error).to_ne_bytes(), quoted].concat())
        };
        let answer_kind = i32::from(kind - kind % TYPES_PER_OBJECT);
        let answer = if !has(NLM_F_REQUEST) || i32::from(kind) < NLMSG_MIN_TYPE {
            Ok(Vec::new())
        } else if kind % TYPES_PER_OBJECT != RTM_GETLINK % TYPES_PER_OBJECT {
            errno(EPERM)
        } else if has(NLM_F_DUMP) {
            let entries = self.dump(kind, body.first().copied().unwrap_or(0).into())?;
            let parts = entries.iter().flat_map(|entry| message(answer_kind, NLM_F_MULTI, entry));
            return Ok([parts.collect(), message(NLMSG_DONE, NLM_F_MULTI, &0i32.to_ne_bytes())]);
        } else {
            self.find_entry(kind, body).map(|entry| message(answer_kind, 0, &entry))
        };
        match answer {
            Err(Stop::Errno(error)) => Ok([Vec::new(), status(error, request)]),
            answer => Ok([answer?, if has(NLM_F_ACK) { status(0, header) } else { Vec::new() }]),
        }
    }

    fn dump(&self, kind: u16, family: i32) -> Result<Vec<Vec<u8>>> {
        let versions = match family {
            AF_INET => &[false][..],
            AF_INET6 => &[true],
            _ => &[false, true],
        };
        let addresses = |&is_ipv6: &bool| INTERFACES.map(|it| self.address_entry(it, is_ipv6));
        let route =
            |&is_ipv6: &bool| self.route_entry(ETHERNET.network(is_ipv6), ETHERNET.prefix(is_ipv6));
        match kind {
            RTM_GETLINK => Ok(INTERFACES.map(|interface| self.link_entry(interface)).into()),
            RTM_GETADDR => Ok(versions.iter().flat_map(addresses).collect()),
            RTM_GETROUTE => Ok(versions.iter().map(route).collect()),
            _ => unsupported(format!("a netlink dump of type {kind}")),
        }
    }

    fn find_entry(&self, kind: u16, body: &[u8]) -> Result<Vec<u8>> {
        match kind {
            RTM_GETLINK => Ok(self.link_entry(match u32::from_ne_bytes(field(body, 4)?) {
                0 => Interface::named(until_nul(find_attribute(body, LINK_SIZE, IFLA_IFNAME)?))?,
                index => Interface::at(index)?,
            })),
            RTM_GETROUTE => {
                let bytes = find_attribute(body, ROUTE_SIZE, RTA_DST)?;
                let (to, prefix) = match field::<16>(bytes, 0) {
                    Ok(octets) => (octets.into(), 128),
                    Err(_) => (field::<4>(bytes, 0)?.into(), 32),
                };
                self.node_at(to).map(|_| self.route_entry(to, prefix))
            }
            _ => unsupported(format!("a netlink request of type {kind}")),
        }
    }

    fn link_entry(&self, interface: Interface) -> Vec<u8> {
        let (broadcast, state) =
            if interface == LOOPBACK { (0, IF_OPER_UNKNOWN) } else { (u8::MAX, IF_OPER_UP) };
        [
            [AF_UNSPEC as u16, interface.hardware].map(u16::to_ne_bytes).concat(),
            [interface.index, interface.flags as u32, 0].map(u32::to_ne_bytes).concat(),
            attribute(IFLA_IFNAME, &interface.c_name()),
            attribute(IFLA_TXQLEN, &QUEUE_LENGTH.to_ne_bytes()),
            attribute(IFLA_OPERSTATE, &[state as u8]),
            attribute(IFLA_MTU, &interface.mtu.to_ne_bytes()),
            attribute(IFLA_ADDRESS, &interface.mac(self.me)),
            attribute(IFLA_BROADCAST, &[broadcast; 6]),
        ]
        .concat()
    }

    fn address_entry(&self, interface: Interface, is_ipv6: bool) -> Vec<u8> {
        let ip = interface.ip(self.me, is_ipv6);
        let scope = if interface == LOOPBACK { RT_SCOPE_HOST } else { RT_SCOPE_UNIVERSE };
        let mut entry =
            vec![family(is_ipv6), interface.prefix(is_ipv6), IFA_F_PERMANENT as u8, scope];
        entry.extend(interface.index.to_ne_bytes());
        entry.extend(ip_attribute(IFA_ADDRESS, ip));
        if !is_ipv6 {
            entry.extend(ip_attribute(IFA_LOCAL, ip));
            if interface != LOOPBACK {
                entry.extend(ip_attribute(IFA_BROADCAST, interface.broadcast().into()));
            }
            entry.extend(attribute(IFA_LABEL, &interface.c_name()));
        }
        entry
    }

    fn route_entry(&self, to: IpAddr, prefix: u8) -> Vec<u8> {
        let (interface, kind) =
            if self.is_local(to) { (LOOPBACK, RTN_LOCAL) } else { (ETHERNET, RTN_UNICAST) };
        let scope = if to.is_ipv6() { RT_SCOPE_UNIVERSE } else { RT_SCOPE_LINK };
        [
            vec![family(to.is_ipv6()), prefix, 0, 0, RT_TABLE_MAIN, RTPROT_KERNEL, scope, kind],
            0u32.to_ne_bytes().into(),
            attribute(RTA_TABLE, &u32::from(RT_TABLE_MAIN).to_ne_bytes()),
            ip_attribute(RTA_DST, to),
            ip_attribute(RTA_PREFSRC, Interface::of(to).ip(self.me, to.is_ipv6())),
            attribute(RTA_OIF, &interface.index.to_ne_bytes()),
        ]
        .concat()
    }
}
