//! Socket options whose value is an integer, and the names of all options.

use libc::*;

use super::sockets::{Domain, Socket};
use super::{Kernel, Result, errno, unsupported};

const DEFAULT_HOP_LIMIT: i32 = 64;
const MAX_KEEPALIVE_SECONDS: i32 = 32_767;
const MAX_KEEPALIVE_PROBES: i32 = 127;

/// The level and the number of an option or of a control message.
pub(crate) type OptionId = (i32, i32);

/// The values that an option takes.
#[derive(Clone, Copy)]
enum Values {
    /// Any. The option has no effect on the simulated network.
    Inert,
    Flag,
    /// Only the lowest byte counts.
    Byte,
    /// A byte, or -1 for this default.
    ByteOr(i32),
    UpTo(i32),
    /// A setting of the timeouts of TCP, with its bounds.
    Timeout(i32, i32),
}

fn values(option: OptionId) -> Result<Values> {
    Ok(match option {
        (SOL_SOCKET, SO_REUSEADDR | SO_RCVBUF | SO_SNDBUF)
        | (SOL_IP, IP_TTL)
        | (SOL_TCP, TCP_NODELAY | TCP_QUICKACK) => Values::Inert,
        (SOL_SOCKET, SO_KEEPALIVE) => Values::Timeout(i32::MIN, i32::MAX),
        (SOL_TCP, TCP_KEEPIDLE | TCP_KEEPINTVL) => Values::Timeout(1, MAX_KEEPALIVE_SECONDS),
        (SOL_TCP, TCP_KEEPCNT) => Values::Timeout(1, MAX_KEEPALIVE_PROBES),
        (SOL_TCP, TCP_USER_TIMEOUT) => Values::Timeout(0, i32::MAX),
        (SOL_IP, IP_RECVTOS | IP_PKTINFO)
        | (SOL_IPV6, IPV6_V6ONLY | IPV6_RECVTCLASS | IPV6_RECVPKTINFO | IPV6_DONTFRAG)
        | (SOL_UDP, UDP_GRO) => Values::Flag,
        (SOL_IP, IP_TOS) => Values::Byte,
        (SOL_IPV6, IPV6_TCLASS) => Values::ByteOr(0),
        (SOL_IPV6, IPV6_UNICAST_HOPS) => Values::ByteOr(DEFAULT_HOP_LIMIT),
        (SOL_IP, IP_MTU_DISCOVER) | (SOL_IPV6, IPV6_MTU_DISCOVER) => Values::UpTo(IP_PMTUDISC_OMIT),
        (SOL_UDP, UDP_SEGMENT) => Values::UpTo(u16::MAX.into()),
        _ => return unsupported(format!("the socket option {}", option_name(option))),
    })
}

/// Returns the default of Linux, if this option of `SOL_TCP` is one of keepalive.
pub(super) fn keepalive_default(name: i32) -> Option<i32> {
    match name {
        TCP_KEEPIDLE => Some(7200),
        TCP_KEEPINTVL => Some(75),
        TCP_KEEPCNT => Some(9),
        _ => None,
    }
}

pub(crate) fn check_supported(option: OptionId) -> Result<()> {
    values(option).map(drop)
}

impl Socket {
    pub(super) fn option(&self, option: OptionId) -> i32 {
        self.options.get(&option).copied().unwrap_or(match option {
            (SOL_IP, IP_MTU_DISCOVER) | (SOL_IPV6, IPV6_MTU_DISCOVER) => IP_PMTUDISC_WANT,
            (SOL_IPV6, IPV6_UNICAST_HOPS) => DEFAULT_HOP_LIMIT,
            _ => 0,
        })
    }

    pub(super) fn is_dual_stack(&self) -> bool {
        self.domain == Domain::Ipv6 && self.option((SOL_IPV6, IPV6_V6ONLY)) == 0
    }

    fn has_level(&self, level: i32) -> bool {
        match level {
            SOL_SOCKET => true,
            _ if self.domain == Domain::Unix => false,
            SOL_IPV6 => self.domain == Domain::Ipv6,
            SOL_UDP => self.is_udp(),
            SOL_TCP => !self.is_udp(),
            _ => true,
        }
    }
}

impl Kernel {
    pub fn set_option(&mut self, fd: i32, option: OptionId, value: i32) -> Result {
        let model = self.model;
        let socket = self.socket(fd)?;
        let value = match (values(option)?, value) {
            _ if !model.checks_socket_options() => value,
            _ if !socket.has_level(option.0) => {
                return errno(if socket.domain == Domain::Unix { EOPNOTSUPP } else { ENOPROTOOPT });
            }
            _ if option == (SOL_IPV6, IPV6_V6ONLY) && socket.local.is_some() => {
                return errno(EINVAL);
            }
            (Values::Inert, _) => value,
            (Values::Timeout(min, max), _)
                if (min..=max).contains(&value) || !model.has_tcp_timeouts() =>
            {
                value
            }
            (Values::Flag, _) => (value != 0).into(),
            (Values::Byte, _) => (value as u8).into(),
            (Values::ByteOr(default), -1) => default,
            (Values::ByteOr(_), 0..) if value <= u8::MAX.into() => value,
            (Values::UpTo(max), 0..) if value <= max => value,
            (Values::ByteOr(_) | Values::UpTo(_) | Values::Timeout(..), _) => return errno(EINVAL),
        };
        socket.options.insert(option, value);
        self.invalidate_timeouts();
        Ok(0)
    }

    pub fn option(&mut self, fd: i32, option: OptionId) -> Result<i32> {
        let Kernel { buffer, model, .. } = *self;
        let socket = self.socket(fd)?;
        Ok(match option {
            (SOL_SOCKET, SO_ERROR) => std::mem::take(&mut socket.error),
            (SOL_SOCKET, SO_TYPE) if socket.is_udp() => SOCK_DGRAM,
            (SOL_SOCKET, SO_TYPE) => SOCK_STREAM,
            (SOL_SOCKET, SO_DOMAIN) => match socket.domain {
                Domain::Ipv4 => AF_INET,
                Domain::Ipv6 => AF_INET6,
                Domain::Unix => AF_UNIX,
                Domain::Pipe => return errno(ENOTSOCK),
            },
            // The JDK probes it. No packet comes from a device's queue, as on loopback.
            (SOL_SOCKET, SO_INCOMING_NAPI_ID) => 0,
            (SOL_SOCKET, SO_RCVBUF | SO_SNDBUF) => buffer as i32,
            (level, _) if model.checks_socket_options() && !socket.has_level(level) => {
                return errno(EOPNOTSUPP);
            }
            (SOL_TCP, name)
                if model.has_tcp_timeouts() && !socket.options.contains_key(&option) =>
            {
                check_supported(option)?;
                keepalive_default(name).unwrap_or(0)
            }
            _ => values(option).map(|_| socket.option(option))?,
        })
    }
}

/// Returns the name of an option in C, or its numbers if it is a rare one.
pub(crate) fn option_name(option: OptionId) -> String {
    macro_rules! names {
        ($($level:ident: $($name:ident)*;)*) => {
            match option {
                $($((libc::$level, libc::$name) => concat!("`", stringify!($name), "`").into(),)*
                (libc::$level, number) => format!("{number} of `{}`", stringify!($level)),)*
                (level, number) => format!("{number} of level {level}"),
            }
        };
    }
    names! {
        SOL_SOCKET: SO_ACCEPTCONN SO_ATTACH_BPF SO_ATTACH_FILTER SO_BINDTODEVICE SO_BINDTOIFINDEX
            SO_BROADCAST SO_BUSY_POLL SO_COOKIE SO_DEBUG SO_DETACH_FILTER SO_DOMAIN SO_DONTROUTE
            SO_ERROR SO_INCOMING_CPU SO_LINGER SO_MARK SO_MAX_PACING_RATE SO_OOBINLINE SO_PASSCRED
            SO_PEEK_OFF SO_PEERCRED SO_PEERSEC SO_PRIORITY SO_PROTOCOL SO_RCVBUFFORCE SO_RCVLOWAT
            SO_REUSEPORT SO_RXQ_OVFL SO_SNDBUFFORCE SO_SNDLOWAT SO_TIMESTAMP SO_TIMESTAMPING
            SO_TIMESTAMPNS SO_TXTIME SO_TYPE SO_ZEROCOPY;
        SOL_IP: IP_ADD_MEMBERSHIP IP_ADD_SOURCE_MEMBERSHIP IP_BIND_ADDRESS_NO_PORT
            IP_DROP_MEMBERSHIP IP_DROP_SOURCE_MEMBERSHIP IP_FREEBIND IP_HDRINCL IP_MINTTL IP_MTU
            IP_MULTICAST_ALL IP_MULTICAST_IF IP_MULTICAST_LOOP IP_MULTICAST_TTL IP_OPTIONS
            IP_RECVERR IP_RECVORIGDSTADDR IP_RECVTTL IP_TRANSPARENT IP_TTL SO_ORIGINAL_DST;
        SOL_IPV6: IPV6_ADD_MEMBERSHIP IPV6_DONTFRAG IPV6_DROP_MEMBERSHIP IPV6_FLOWINFO IPV6_FREEBIND
            IPV6_HOPLIMIT IPV6_MTU IPV6_MULTICAST_HOPS IPV6_MULTICAST_IF IPV6_MULTICAST_LOOP
            IPV6_PKTINFO IPV6_RECVERR IPV6_RECVHOPLIMIT IPV6_RECVORIGDSTADDR IPV6_TRANSPARENT;
        SOL_TCP: TCP_CONGESTION TCP_CORK TCP_DEFER_ACCEPT TCP_FASTOPEN TCP_FASTOPEN_CONNECT TCP_INFO
            TCP_LINGER2 TCP_MAXSEG TCP_MD5SIG TCP_NOTSENT_LOWAT TCP_SYNCNT TCP_THIN_LINEAR_TIMEOUTS
            TCP_ULP TCP_WINDOW_CLAMP;
        SOL_UDP: UDP_CORK UDP_ENCAP UDP_GRO;
    }
}
