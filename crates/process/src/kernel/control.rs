//! The control messages of UDP: addresses, header fields, times and segmentation offload.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use libc::*;

use super::addresses::{Address, to_ipv6};
use super::datagrams::Message;
use super::interfaces::Interface;
use super::options::{OptionId, option_name};
use super::sockets::{Domain, Socket};
use super::udp::Header;
use super::{Result, Stop, errno, unsupported};

const NANOS_PER_MICRO: u32 = 1000;

pub(crate) struct ControlMessage {
    pub kind: OptionId,
    pub data: Vec<u8>,
}

impl ControlMessage {
    pub(super) fn unsupported<T>(&self) -> Result<T> {
        unsupported(format!("the control message {}", option_name(self.kind)))
    }

    /// Returns whether it is one that IP sockets ignore.
    pub(super) fn is_for_unix(&self) -> bool {
        matches!(self.kind, (SOL_SOCKET, SCM_RIGHTS | SCM_CREDENTIALS))
    }

    fn array<const N: usize>(&self) -> Result<[u8; N]> {
        self.data[..].try_into().map_err(|_| Stop::Errno(EINVAL))
    }

    fn byte(&self) -> Result<u8> {
        i32::from_ne_bytes(self.array()?).try_into().map_err(|_| Stop::Errno(EINVAL))
    }
}

/// How one call sends its datagrams.
pub(super) struct SendOptions {
    pub source: Option<IpAddr>,
    pub traffic_class: u8,
    /// The size of the datagrams that the payload is split into, or 0.
    segment_size: usize,
    pub hop_limit: u8,
}

impl SendOptions {
    pub fn max_payload(&self) -> usize {
        if self.segment_size == 0 { usize::MAX } else { self.segment_size }
    }
}

fn interface(ip: IpAddr) -> [u8; 4] {
    Interface::of(ip).index.to_ne_bytes()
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
        let hops = if to.is_ipv6() { (SOL_IPV6, IPV6_UNICAST_HOPS) } else { (SOL_IP, IP_TTL) };
        let mut options = SendOptions {
            hop_limit: self.option(hops) as u8,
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
                (SOL_IPV6, IPV6_TCLASS | IPV6_HOPLIMIT)
                    if message.data == (-1i32).to_ne_bytes() => {}
                (SOL_IP, IP_TOS) | (SOL_IPV6, IPV6_TCLASS) => {
                    options.traffic_class = message.byte()?
                }
                (SOL_IP, IP_TTL) if message.byte()? == 0 => return errno(EINVAL),
                (SOL_IP, IP_TTL) | (SOL_IPV6, IPV6_HOPLIMIT) => {
                    options.hop_limit = message.byte()?
                }
                _ if message.is_for_unix() => {}
                _ => return message.unsupported(),
            }
        }
        Ok(options)
    }

    /// Returns the messages that the socket has asked for about a datagram.
    pub(super) fn control_messages(&self, message: &Message) -> Vec<ControlMessage> {
        let mut messages = Vec::new();
        let mut add = |level, option, kind, fields: &[&[u8]]| {
            if self.option((level, option)) != 0 {
                messages.push(ControlMessage { kind: (level, kind), data: fields.concat() });
            }
        };
        if let Some(time) = message.time {
            for (name, unit) in [(SO_TIMESTAMP, NANOS_PER_MICRO), (SO_TIMESTAMPNS, 1)] {
                let fraction = u64::from(time.nanos / unit);
                add(
                    SOL_SOCKET,
                    name,
                    name,
                    &[&time.seconds.to_ne_bytes(), &fraction.to_ne_bytes()],
                );
            }
        }
        let Some(Header { to, traffic_class, hop_limit, drops }) = message.header else {
            return messages;
        };
        if drops > 0 {
            add(SOL_SOCKET, SO_RXQ_OVFL, SO_RXQ_OVFL, &[&drops.to_ne_bytes()]);
        }
        let (destination, to) = (Address::Ip(to).encode(), to.ip());
        add(SOL_IPV6, IPV6_RECVPKTINFO, IPV6_PKTINFO, &[&to_ipv6(to).octets(), &interface(to)]);
        if let IpAddr::V4(ip) = to {
            add(SOL_IP, IP_PKTINFO, IP_PKTINFO, &[&interface(to), &ip.octets(), &ip.octets()]);
            add(SOL_IP, IP_RECVTTL, IP_TTL, &[&hop_limit.to_ne_bytes()]);
            add(SOL_IP, IP_RECVTOS, IP_TOS, &[&[traffic_class]]);
            add(SOL_IP, IP_RECVORIGDSTADDR, IP_ORIGDSTADDR, &[&destination]);
        } else {
            add(SOL_IPV6, IPV6_RECVHOPLIMIT, IPV6_HOPLIMIT, &[&hop_limit.to_ne_bytes()]);
            add(SOL_IPV6, IPV6_RECVTCLASS, IPV6_TCLASS, &[&i32::from(traffic_class).to_ne_bytes()]);
            add(SOL_IPV6, IPV6_RECVORIGDSTADDR, IPV6_ORIGDSTADDR, &[&destination]);
        }
        messages
    }
}
