//! Every socket option, with its default and the values that it takes.

use libc::*;

use self::Values::*;
use super::OptionId;

pub(in crate::kernel) const DEFAULT_HOP_LIMIT: i32 = 64;

/// The values that an option takes. A node has no privileges.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Values {
    Any,
    /// Any value but 0 becomes 1.
    Flag,
    /// Only the lowest byte counts.
    Byte,
    /// Other values are invalid.
    Range(i32, i32),
    /// The third number stands for the default.
    RangeOr(i32, i32, i32),
    /// Values from 0 to this need no privileges.
    Permitted(i32),
    Privileged,
    /// The size of a buffer, which Linux doubles, with its minimum.
    Size(i32),
    ReadOnly,
    /// Not an integer.
    Structure,
    /// Other values are not simulated.
    OnlyDefault,
    /// Fails as on a kernel without it. Programs probe for these.
    Absent,
    Unsupported,
}

pub(super) struct Row {
    pub name: &'static str,
    pub default: i32,
    pub values: Values,
}

macro_rules! options {
    ($($level:ident { $($name:ident $(= $default:expr)?, $values:expr;)* })*) => {
        pub(super) fn row(option: OptionId) -> Option<Row> {
            let (name, default, values) = match option {
                $($((self::$level, self::$name) => {
                    (stringify!($name), [$($default,)? 0][0], $values)
                })*)*
                _ => return None,
            };
            Some(Row { name, default, values })
        }

        /// Returns the name of an option in C, or its numbers if it is a rare one.
        pub(crate) fn option_name(option: OptionId) -> String {
            match (row(option), option) {
                (Some(row), _) => format!("`{}`", row.name),
                $((None, (self::$level, number)) => {
                    format!("{number} of `{}`", stringify!($level))
                })*
                (None, (level, number)) => format!("{number} of level {level}"),
            }
        }
    };
}

options! {
    SOL_SOCKET {
        SO_ACCEPTCONN, ReadOnly;
        SO_BINDTODEVICE, Structure;
        SO_BINDTOIFINDEX, Range(0, i32::MAX);
        SO_BROADCAST, Flag;
        SO_COOKIE, ReadOnly;
        SO_DOMAIN, ReadOnly;
        SO_ERROR, ReadOnly;
        SO_INCOMING_NAPI_ID, ReadOnly;
        SO_KEEPALIVE, Flag;
        SO_LINGER, Structure;
        SO_PASSCRED, Flag;
        SO_PEERCRED, ReadOnly;
        SO_PROTOCOL, ReadOnly;
        SO_RCVBUF, Size(2304);
        SO_RCVLOWAT = 1, Any;
        SO_RCVTIMEO, Structure;
        SO_REUSEADDR, Flag;
        SO_REUSEPORT, Flag;
        SO_RXQ_OVFL, Flag;
        SO_SNDBUF, Size(4608);
        SO_SNDLOWAT = 1, ReadOnly;
        SO_SNDTIMEO, Structure;
        SO_TIMESTAMP, Flag;
        SO_TIMESTAMPNS, Flag;
        SO_TYPE, ReadOnly;

        // Only stored: there are no gateways, device queues, bad checksums, urgent data, queued
        // errors or security labels.
        SO_BSDCOMPAT, Any;
        SO_BUSY_POLL, Range(0, i32::MAX);
        SO_DONTROUTE, Flag;
        SO_INCOMING_CPU = -1, Any;
        SO_LOCK_FILTER, Flag;
        SO_NO_CHECK, Flag;
        SO_OOBINLINE, Flag;
        SO_PASSSEC, Flag;
        SO_PRIORITY, Permitted(6);
        SO_SELECT_ERR_QUEUE, Flag;

        SO_DEBUG, Permitted(0);
        SO_MARK, Privileged;
        SO_RCVBUFFORCE, Privileged;
        SO_SNDBUFFORCE, Privileged;
        SO_MAX_PACING_RATE = -1, OnlyDefault;
        SO_PEEK_OFF = -1, OnlyDefault;
        SO_TIMESTAMPING, OnlyDefault;
        SO_ATTACH_REUSEPORT_CBPF, Absent;
        SO_ATTACH_REUSEPORT_EBPF, Absent;
        SO_MEMINFO, Absent;
        SO_PEERGROUPS, Absent;
        SO_PEERSEC, Absent;
        SO_TXTIME, Absent;
        SO_ZEROCOPY, Absent;
        SO_ATTACH_BPF, Unsupported;
        SO_ATTACH_FILTER, Unsupported;
        SO_DETACH_FILTER, Unsupported;
    }
    SOL_IP {
        IP_BIND_ADDRESS_NO_PORT, Flag;
        IP_FREEBIND, Flag;
        IP_MTU, ReadOnly;
        IP_MTU_DISCOVER = IP_PMTUDISC_WANT, Range(0, IP_PMTUDISC_OMIT);
        IP_OPTIONS, Structure;
        IP_PKTINFO, Flag;
        IP_RECVORIGDSTADDR, Flag;
        IP_RECVTOS, Flag;
        IP_RECVTTL, Flag;
        IP_TOS, Byte;
        IP_TTL = DEFAULT_HOP_LIMIT, RangeOr(1, 255, -1);

        // Only stored: there are no multicast packets, ICMP errors or IP options.
        IP_MULTICAST_ALL = 1, Range(0, 1);
        IP_MULTICAST_LOOP = 1, Flag;
        IP_MULTICAST_TTL = 1, RangeOr(0, 255, -1);
        IP_PASSSEC, Flag;
        IP_RECVERR, Flag;
        IP_RECVOPTS, Flag;
        IP_RETOPTS, Flag;

        // Only raw sockets can set these.
        IP_HDRINCL, ReadOnly;
        IP_NODEFRAG, ReadOnly;
        IP_ROUTER_ALERT, ReadOnly;

        IP_TRANSPARENT, Permitted(0);
        IP_MINTTL, OnlyDefault;
        IP_MULTICAST_IF, OnlyDefault;
        IP_UNICAST_IF, OnlyDefault;
        SO_ORIGINAL_DST, Absent;
        IP_ADD_MEMBERSHIP, Unsupported;
        IP_ADD_SOURCE_MEMBERSHIP, Unsupported;
        IP_BLOCK_SOURCE, Unsupported;
        IP_DROP_MEMBERSHIP, Unsupported;
        IP_DROP_SOURCE_MEMBERSHIP, Unsupported;
        IP_MSFILTER, Unsupported;
        IP_PKTOPTIONS, Unsupported;
        IP_UNBLOCK_SOURCE, Unsupported;
        MCAST_JOIN_GROUP, Unsupported;
    }
    SOL_IPV6 {
        IPV6_DONTFRAG, Flag;
        IPV6_FREEBIND, Flag;
        IPV6_MTU, Structure;
        IPV6_MTU_DISCOVER = IP_PMTUDISC_WANT, Range(0, IP_PMTUDISC_OMIT);
        IPV6_RECVHOPLIMIT, Flag;
        IPV6_RECVORIGDSTADDR, Flag;
        IPV6_RECVPKTINFO, Flag;
        IPV6_RECVTCLASS, Flag;
        IPV6_TCLASS, RangeOr(0, 255, -1);
        IPV6_UNICAST_HOPS = DEFAULT_HOP_LIMIT, RangeOr(0, 255, -1);
        IPV6_V6ONLY, Flag;

        // Only stored, as for IPv4. There are no extension headers.
        IPV6_MULTICAST_ALL = 1, Flag;
        IPV6_MULTICAST_HOPS = 1, RangeOr(0, 255, -1);
        IPV6_MULTICAST_LOOP = 1, Range(0, 1);
        IPV6_RECVDSTOPTS, Flag;
        IPV6_RECVERR, Flag;
        IPV6_RECVHOPOPTS, Flag;
        IPV6_RECVPATHMTU, Flag;
        IPV6_RECVRTHDR, Flag;

        IPV6_TRANSPARENT, Permitted(0);
        IPV6_FLOWINFO, OnlyDefault;
        IPV6_FLOWINFO_SEND, OnlyDefault;
        IPV6_MINHOPCOUNT, OnlyDefault;
        IPV6_MULTICAST_IF, OnlyDefault;
        IP6T_SO_ORIGINAL_DST, Absent;
        IPV6_ADDRFORM, Unsupported;
        IPV6_ADD_MEMBERSHIP, Unsupported;
        IPV6_DROP_MEMBERSHIP, Unsupported;
        IPV6_DSTOPTS, Unsupported;
        IPV6_HOPOPTS, Unsupported;
        IPV6_PKTINFO, Unsupported;
        IPV6_ROUTER_ALERT, Unsupported;
        IPV6_RTHDR, Unsupported;
        MCAST_JOIN_GROUP, Unsupported;
    }
    SOL_TCP {
        TCP_CORK, Flag;
        TCP_DEFER_ACCEPT, Any;
        TCP_INFO, ReadOnly;
        TCP_INQ, Range(0, 1);
        TCP_KEEPCNT = 9, Range(1, 127);
        TCP_KEEPIDLE = 7200, Range(1, 32_767);
        TCP_KEEPINTVL = 75, Range(1, 32_767);
        TCP_MAXSEG = 536, RangeOr(88, 32_767, 0);
        TCP_NODELAY, Flag;
        TCP_SYNCNT = 6, Range(1, 127);
        TCP_USER_TIMEOUT, Range(0, i32::MAX);

        // Only stored: these tune when packets leave, and the network delays them at random.
        TCP_CONGESTION, Structure;
        TCP_LINGER2 = 60, Any;
        TCP_NOTSENT_LOWAT, Any;
        TCP_QUICKACK = 1, Flag;
        TCP_THIN_LINEAR_TIMEOUTS, Range(0, 1);
        TCP_WINDOW_CLAMP, Range(0, i32::MAX);

        // As by default on Linux, servers issue no cookies, so every handshake is complete.
        TCP_FASTOPEN, Range(0, i32::MAX);
        TCP_FASTOPEN_CONNECT, Range(0, 1);

        TCP_REPAIR, Privileged;
        TCP_SAVE_SYN, OnlyDefault;
        TCP_CC_INFO, Absent;
        TCP_MD5SIG, Absent;
        TCP_ULP, Absent;
        TCP_ZEROCOPY_RECEIVE, Absent;
    }
    SOL_UDP {
        UDP_CORK, Flag;
        UDP_SEGMENT, Range(0, 65_535);
        // It permits merging datagrams, and does not require it.
        UDP_GRO, Flag;
        UDP_ENCAP, OnlyDefault;
    }
    SOL_NETLINK {
        // Interfaces never change, so a group gets no messages.
        NETLINK_ADD_MEMBERSHIP, Any;
        NETLINK_DROP_MEMBERSHIP, Any;
        NETLINK_NO_ENOBUFS, Flag;
        NETLINK_CAP_ACK, Absent;
        NETLINK_EXT_ACK, Absent;
        NETLINK_GET_STRICT_CHK, Absent;
        NETLINK_PKTINFO, OnlyDefault;
    }
}
