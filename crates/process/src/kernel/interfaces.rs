//! The two network interfaces of a node, as `ioctl`, `/proc` and `/sys` show them.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use libc::*;
use splitbrain::NodeId;

use super::addresses::{Address, loopback, to_ipv6};
use super::options::until_nul;
use super::sockets::field;
use super::{Kernel, Result, Stop, errno};
use crate::packet::node_ip;
use crate::refusal::Refused;

pub(super) const QUEUE_LENGTH: u32 = 1000;

/// The bytes of an `ifreq`: a name, and then a value.
pub(crate) type Request = [u8; size_of::<ifreq>()];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Interface {
    pub index: u32,
    name: &'static str,
    pub hardware: u16,
    pub flags: i32,
    pub mtu: u32,
    /// The lengths of the prefixes of IPv4 and IPv6.
    prefixes: [u8; 2],
}

pub(super) const LOOPBACK: Interface = Interface {
    index: 1,
    name: "lo",
    hardware: ARPHRD_LOOPBACK,
    flags: IFF_UP | IFF_RUNNING | IFF_LOWER_UP | IFF_LOOPBACK,
    mtu: 65_536,
    prefixes: [8, 128],
};
/// The link that all nodes share. It has no gateway.
pub(super) const ETHERNET: Interface = Interface {
    index: 2,
    name: "eth0",
    hardware: ARPHRD_ETHER,
    flags: IFF_UP | IFF_RUNNING | IFF_LOWER_UP | IFF_BROADCAST | IFF_MULTICAST,
    mtu: 1500,
    prefixes: [24, 64],
};
pub(super) const INTERFACES: [Interface; 2] = [LOOPBACK, ETHERNET];

impl Interface {
    pub fn named(name: &[u8]) -> Result<Interface> {
        INTERFACES.into_iter().find(|it| it.name.as_bytes() == name).ok_or(Stop::Errno(ENODEV))
    }

    pub fn at(index: u32) -> Result<Interface> {
        INTERFACES.into_iter().find(|it| it.index == index).ok_or(Stop::Errno(ENODEV))
    }

    pub fn of(ip: IpAddr) -> Interface {
        if ip.is_loopback() { LOOPBACK } else { ETHERNET }
    }

    pub fn c_name(self) -> Vec<u8> {
        [self.name.as_bytes(), b"\0"].concat()
    }

    pub fn ip(self, node: NodeId, is_ipv6: bool) -> IpAddr {
        if self == LOOPBACK { loopback(is_ipv6) } else { node_ip(node, is_ipv6) }
    }

    pub fn prefix(self, is_ipv6: bool) -> u8 {
        self.prefixes[usize::from(is_ipv6)]
    }

    fn netmask(self) -> Ipv4Addr {
        Ipv4Addr::from_bits(!(u32::MAX >> self.prefix(false)))
    }

    pub fn network(self, is_ipv6: bool) -> IpAddr {
        let host_bits = Ipv6Addr::BITS - u32::from(self.prefix(true));
        match self.ip(NodeId(0), is_ipv6) {
            IpAddr::V4(ip) => (ip & self.netmask()).into(),
            IpAddr::V6(ip) => (ip & Ipv6Addr::from_bits(u128::MAX << host_bits)).into(),
        }
    }

    pub fn broadcast(self) -> Ipv4Addr {
        match self.network(false) {
            IpAddr::V4(network) if self != LOOPBACK => network | !self.netmask(),
            _ => Ipv4Addr::UNSPECIFIED,
        }
    }

    /// Returns a MAC address in the range for documentation (RFC 7042).
    pub fn mac(self, node: NodeId) -> [u8; 6] {
        if self == LOOPBACK { [0; 6] } else { [0, 0, 0x5e, 0, 0x53, node.0.wrapping_add(1)] }
    }
}

impl Kernel {
    /// Returns the entries of `SIOCGIFCONF`.
    pub fn list_interfaces(&self) -> Vec<Request> {
        let entry = |interface: Interface| {
            let address = Address::Ip((interface.ip(self.me, false), 0).into()).encode();
            let mut request: Request = [0; size_of::<Request>()];
            request[..interface.name.len()].copy_from_slice(interface.name.as_bytes());
            request[IFNAMSIZ..][..address.len()].copy_from_slice(&address);
            request
        };
        if self.model.has_interfaces() { INTERFACES.map(entry).into() } else { Vec::new() }
    }

    /// Answers an `ioctl` about one interface. Those that change it need privileges.
    pub fn query_interface(&mut self, command: c_ulong, request: &mut Request) -> Result<()> {
        let (name, value) = request.split_at_mut(IFNAMSIZ);
        if command == SIOCGIFNAME {
            let found = Interface::at(u32::from_ne_bytes(field(value, 0)?))?.c_name();
            name[..found.len()].copy_from_slice(&found);
            return Ok(());
        }
        let interface = Interface::named(until_nul(name))?;
        let address = |ip: IpAddr| Address::Ip((ip, 0).into()).encode();
        let answer = match command {
            SIOCGIFADDR | SIOCGIFDSTADDR => address(interface.ip(self.me, false)),
            SIOCGIFBRDADDR => address(interface.broadcast().into()),
            SIOCGIFNETMASK => address(interface.netmask().into()),
            SIOCGIFFLAGS => (interface.flags as u16).to_ne_bytes().into(),
            SIOCGIFHWADDR => {
                [&interface.hardware.to_ne_bytes()[..], &interface.mac(self.me)].concat()
            }
            SIOCGIFINDEX => interface.index.to_ne_bytes().into(),
            SIOCGIFMTU => interface.mtu.to_ne_bytes().into(),
            SIOCGIFTXQLEN => QUEUE_LENGTH.to_ne_bytes().into(),
            SIOCGIFMETRIC | SIOCGIFMAP => vec![0; value.len()],
            SIOCETHTOOL => {
                self.note_refusal(Refused::Option("SIOCETHTOOL".into()));
                return errno(EOPNOTSUPP);
            }
            _ => return errno(EPERM),
        };
        value[..answer.len()].copy_from_slice(&answer);
        Ok(())
    }

    /// Returns the paths and contents of the files that describe the interfaces.
    pub(super) fn interface_files(&self) -> Vec<(String, String)> {
        let mut files = Vec::new();
        let mut addresses = String::new();
        for interface @ Interface { index, name, hardware, flags, mtu, .. } in INTERFACES {
            let (state, scope) = if interface == LOOPBACK { ("unknown", 0x10) } else { ("up", 0) };
            let ip = to_ipv6(interface.ip(self.me, true)).to_bits();
            let prefix = interface.prefix(true);
            addresses += &format!(
                "{ip:032x} {index:02x} {prefix:02x} {scope:02x} {IFA_F_PERMANENT:02x} {name:>8}\n"
            );
            for (file, value) in [
                ("address", interface.mac(self.me).map(|byte| format!("{byte:02x}")).join(":")),
                ("flags", format!("{:#x}", flags & !(IFF_RUNNING | IFF_LOWER_UP))),
                ("ifindex", index.to_string()),
                ("mtu", mtu.to_string()),
                ("operstate", state.into()),
                ("type", hardware.to_string()),
            ] {
                files.push((format!("/sys/class/net/{name}/{file}"), value + "\n"));
            }
        }
        let [network, mask] = [ETHERNET.broadcast() & ETHERNET.netmask(), ETHERNET.netmask()]
            .map(|ip| u32::from_ne_bytes(ip.octets()));
        let routes = format!(
            "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n\
             {}\t{network:08X}\t00000000\t0001\t0\t0\t0\t{mask:08X}\t0\t0\t0\n",
            ETHERNET.name
        );
        files.push(("/proc/net/if_inet6".into(), addresses));
        files.push(("/proc/net/route".into(), routes));
        files
    }
}
