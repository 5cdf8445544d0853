//! The control messages of UDP: traffic classes, local addresses and segmentation offload.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use libc::*;

use super::addresses::to_ipv6;
use super::options::{OptionId, option_name};
use super::sockets::{Domain, Socket};
use super::{Result, Stop, errno, unsupported};

const LOOPBACK_INTERFACE: u32 = 1;
const NETWORK_INTERFACE: u32 = 2;

pub(crate) struct ControlMessage {
    pub kind: OptionId,
    pub data: Vec<u8>,
}

impl ControlMessage {
    pub(super) fn unsupported<T>(&self) -> Result<T> {
        let name = match self.kind {
            (SOL_SOCKET, SCM_RIGHTS) => "`SCM_RIGHTS`".into(),
            (SOL_SOCKET, SCM_CREDENTIALS) => "`SCM_CREDENTIALS`".into(),
            kind => option_name(kind),
        };
        unsupported(format!("the control message {name}"))
    }

    fn array<const N: usize>(&self) -> Result<[u8; N]> {
        self.data[..].try_into().map_err(|_| Stop::Errno(EINVAL))
    }

    fn traffic_class(&self) -> Result<u8> {
        i32::from_ne_bytes(self.array()?).try_into().map_err(|_| Stop::Errno(EINVAL))
    }
}

/// How one call sends its datagrams.
pub(super) struct SendOptions {
    pub source: Option<IpAddr>,
    pub traffic_class: u8,
    /// The size of the datagrams that the payload is split into, or 0.
    pub segment_size: usize,
}

fn interface(ip: IpAddr) -> [u8; 4] {
    if ip.is_loopback() { LOOPBACK_INTERFACE } else { NETWORK_INTERFACE }.to_ne_bytes()
}

/// Checks the fields of a `PKTINFO` message, and returns the source address if it sets one.
fn requested_source(source: IpAddr, index: [u8; 4], to: IpAddr) -> Result<Option<IpAddr>> {
    if source.is_ipv6() != to.is_ipv6() {
        return errno(EINVAL);
    }
    if u32::from_ne_bytes(index) != 0 && index != interface(to) {
        return unsupported(
            "a datagram through an interface that does not lead to its destination",
        );
    }
    Ok((!source.is_unspecified()).then_some(source))
}

impl Socket {
    /// Returns the socket's options for a datagram to `to`, as overridden by `messages`.
    pub(super) fn send_options(
        &self,
        to: IpAddr,
        messages: &[ControlMessage],
    ) -> Result<SendOptions> {
        let class = if to.is_ipv6() { (SOL_IPV6, IPV6_TCLASS) } else { (SOL_IP, IP_TOS) };
        let mut options = SendOptions {
            source: None,
            traffic_class: self.option(class) as u8,
            segment_size: self.option((SOL_UDP, UDP_SEGMENT)) as usize,
        };
        for message in messages {
            match message.kind {
                (SOL_UDP, UDP_SEGMENT) => {
                    options.segment_size = u16::from_ne_bytes(message.array()?).into()
                }
                (SOL_IPV6, IPV6_PKTINFO) if self.domain == Domain::Ipv6 => {
                    let [ip @ .., a, b, c, d] = message.array::<{ size_of::<in6_pktinfo>() }>()?;
                    options.source =
                        requested_source(Ipv6Addr::from(ip).to_canonical(), [a, b, c, d], to)?;
                }
                // Linux ignores the messages of the other IP version.
                (SOL_IP, _) if to.is_ipv6() => {}
                (SOL_IPV6, _) if to.is_ipv4() => {}
                (SOL_IP, IP_PKTINFO) => {
                    let [a, b, c, d, ip @ .., _, _, _, _] =
                        message.array::<{ size_of::<in_pktinfo>() }>()?;
                    options.source = requested_source(Ipv4Addr::from(ip).into(), [a, b, c, d], to)?;
                }
                (SOL_IP, IP_TOS) if message.data.len() == 1 => {
                    options.traffic_class = message.data[0]
                }
                (SOL_IPV6, IPV6_TCLASS) if message.data == (-1i32).to_ne_bytes() => {}
                (SOL_IP, IP_TOS) | (SOL_IPV6, IPV6_TCLASS) => {
                    options.traffic_class = message.traffic_class()?
                }
                _ => return message.unsupported(),
            }
        }
        Ok(options)
    }

    /// Returns the messages that the socket has asked for about a datagram that arrived at `to`.
    pub(super) fn control_messages(&self, to: IpAddr, traffic_class: u8) -> Vec<ControlMessage> {
        let mut messages = Vec::new();
        let mut add = |level, option, kind, fields: &[&[u8]]| {
            if self.option((level, option)) != 0 {
                messages.push(ControlMessage { kind: (level, kind), data: fields.concat() });
            }
        };
        add(SOL_IPV6, IPV6_RECVPKTINFO, IPV6_PKTINFO, &[&to_ipv6(to).octets(), &interface(to)]);
        if let IpAddr::V4(ip) = to {
            add(SOL_IP, IP_PKTINFO, IP_PKTINFO, &[&interface(to), &ip.octets(), &ip.octets()]);
            add(SOL_IP, IP_RECVTOS, IP_TOS, &[&[traffic_class]]);
        } else {
            add(SOL_IPV6, IPV6_RECVTCLASS, IPV6_TCLASS, &[&i32::from(traffic_class).to_ne_bytes()]);
        }
        messages
    }
}
