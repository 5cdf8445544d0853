//! Sets and reads socket options. `table` lists them.

mod table;

use libc::*;

pub(super) use self::table::{DEFAULT_HOP_LIMIT, option_name};
use self::table::{Row, Values, row};
use super::interfaces::Interface;
use super::sockets::{Domain, Socket, State, field};
use super::tcp::{MAX_BACKLOG, retransmission_times};
use super::threads::PID;
use super::unix::credentials;
use super::{Kernel, Result, Stop, errno, unsupported};
use crate::refusal::Refused;

/// The default of `net.core.rmem_max` and `wmem_max`.
const MAX_BUFFER: u32 = 212_992;
const MAX_FIN_WAIT_SECONDS: i32 = 120;
/// No level of Linux has an option with a larger number.
const MAX_OPTION: i32 = 255;
const MICROS_PER_SECOND: u64 = 1_000_000;
/// The algorithms of `TCP_CONGESTION`. The option stores an index.
const ALGORITHMS: [&str; 2] = ["cubic", "reno"];
const ALGORITHM_NAME_SIZE: usize = 16;

/// The level and the number of an option or of a control message.
pub(crate) type OptionId = (i32, i32);

fn not_simulated<T>(option: OptionId) -> Result<T> {
    unsupported(format!("the socket option {}", option_name(option)))
}

fn integer((level, _): OptionId, value: &[u8]) -> Result<i32> {
    match field(value, 0) {
        Err(_) if level == SOL_IP => Ok(value.first().copied().unwrap_or(0).into()),
        bytes => bytes.map(i32::from_ne_bytes),
    }
}

pub(crate) fn until_nul(bytes: &[u8]) -> &[u8] {
    bytes.split(|byte| *byte == 0).next().unwrap_or(bytes)
}

/// Returns whether earlier models stored any value of this option, with a default of 0.
fn was_unchecked(option: OptionId) -> bool {
    matches!(
        option,
        (SOL_SOCKET, SO_REUSEADDR | SO_REUSEPORT | SO_KEEPALIVE)
            | (SOL_IP, IP_TTL | IP_MULTICAST_ALL)
            | (SOL_TCP, TCP_NODELAY | TCP_QUICKACK | TCP_USER_TIMEOUT)
            | (SOL_TCP, TCP_KEEPIDLE | TCP_KEEPINTVL | TCP_KEEPCNT)
    )
}

impl Row {
    /// Returns what is stored for `value`.
    fn check(&self, value: i32) -> Result<i32> {
        match self.values {
            Values::Any => Ok(value),
            Values::Flag => Ok((value != 0).into()),
            Values::Byte => Ok((value as u8).into()),
            Values::RangeOr(.., reset) if value == reset => Ok(self.default),
            Values::Range(min, max) | Values::RangeOr(min, max, _) => {
                if (min..=max).contains(&value) { Ok(value) } else { errno(EINVAL) }
            }
            Values::Permitted(max) if (0..=max).contains(&value) => Ok(value),
            Values::Permitted(_) | Values::Privileged => errno(EPERM),
            Values::Size(min) => Ok(min.max(2 * MAX_BUFFER.min(value as u32) as i32)),
            Values::ReadOnly | Values::Absent => errno(ENOPROTOOPT),
            Values::OnlyDefault if value == self.default => Ok(value),
            Values::OnlyDefault | Values::Structure | Values::Unsupported => {
                unsupported(format!("the socket option `{}`", self.name))
            }
        }
    }
}

impl Socket {
    pub(super) fn option(&self, option: OptionId) -> i32 {
        let default = || row(option).map_or(0, |row| row.default);
        self.options.get(&option).copied().unwrap_or_else(default)
    }

    pub(super) fn has(&self, level: i32, name: i32) -> bool {
        self.option((level, name)) != 0
    }

    /// Returns `SO_RCVBUF` or `SO_SNDBUF`, if the program has set it.
    pub(super) fn buffer_size(&self, name: i32) -> Option<usize> {
        self.options.get(&(SOL_SOCKET, name)).map(|size| *size as usize)
    }

    pub(super) fn is_dual_stack(&self) -> bool {
        self.domain == Domain::Ipv6 && !self.has(SOL_IPV6, IPV6_V6ONLY)
    }

    fn has_level(&self, level: i32) -> bool {
        match level {
            SOL_SOCKET => true,
            _ if self.domain == Domain::Unix => false,
            _ if self.domain == Domain::Netlink => level == SOL_NETLINK,
            SOL_IPV6 => self.domain == Domain::Ipv6,
            SOL_UDP => self.is_udp(),
            SOL_TCP => !self.is_udp(),
            _ => level == SOL_IP,
        }
    }

    /// Applies the rules that only one option has.
    fn adjust(&self, option: OptionId, row: &Row, value: i32) -> Result<i32> {
        let checked = row.check(value);
        Ok(match option {
            (SOL_SOCKET, SO_BINDTOIFINDEX) if self.option(option) != 0 => return errno(EPERM),
            (SOL_SOCKET, SO_BSDCOMPAT) => 0,
            (SOL_SOCKET, SO_DEBUG) if value != 0 => return errno(EACCES),
            (SOL_SOCKET, SO_RCVLOWAT) if value < 0 => i32::MAX,
            (SOL_SOCKET, SO_RCVLOWAT) => value.max(1),
            (SOL_SOCKET, SO_TIMESTAMP | SO_TIMESTAMPNS) if self.is_tcp() && value != 0 => {
                return unsupported(format!("`{}` with TCP", row.name));
            }
            (SOL_IP, IP_MULTICAST_TTL) if self.is_tcp() => return errno(EINVAL),
            (SOL_IPV6, IPV6_MULTICAST_HOPS) if self.is_tcp() => return errno(ENOPROTOOPT),
            (SOL_IP, IP_TOS) | (SOL_IPV6, IPV6_TCLASS) if self.is_tcp() => {
                checked? & !i32::from(IPTOS_ECN_MASK)
            }
            (SOL_TCP, TCP_DEFER_ACCEPT) => retransmission_times()
                .reduce(|time, next| if time >= value { time } else { next })
                .unwrap_or(0),
            (SOL_TCP, TCP_FASTOPEN | TCP_FASTOPEN_CONNECT) if self.peer.is_some() => {
                return errno(EINVAL);
            }
            (SOL_TCP, TCP_FASTOPEN) => checked?.min(MAX_BACKLOG as i32),
            (SOL_TCP, TCP_LINGER2) if value == 0 => row.default,
            (SOL_TCP, TCP_LINGER2) => value.clamp(-1, MAX_FIN_WAIT_SECONDS),
            _ => checked?,
        })
    }
}

impl Kernel {
    fn find_option(&mut self, option: OptionId) -> Result<Row> {
        match row(option) {
            Some(Row { name, values: Values::Absent, .. }) => self.refuse_option(name),
            Some(row) if row.values != Values::Unsupported => Ok(row),
            None if !(0..=MAX_OPTION).contains(&option.1) => errno(ENOPROTOOPT),
            _ => not_simulated(option),
        }
    }

    fn refuse_option<T>(&mut self, name: &str) -> Result<T> {
        self.note_refusal(Refused::Option(name.into()));
        errno(ENOPROTOOPT)
    }

    fn parse_timeout(&self, value: &[u8]) -> Result<Option<u64>> {
        let [seconds, micros] = [field(value, 0)?, field(value, 8)?].map(u64::from_ne_bytes);
        match seconds.saturating_mul(MICROS_PER_SECOND).saturating_add(micros) {
            0 => Ok(None),
            total if !self.model.has_exact_options() => Ok(Some(total)),
            _ if micros >= MICROS_PER_SECOND => errno(EDOM),
            total => Ok(Some(if (seconds as i64) < 0 { 0 } else { total })),
        }
    }

    pub fn set_option(&mut self, fd: i32, option: OptionId, value: &[u8]) -> Result<()> {
        let model = self.model;
        let socket = self.socket(fd)?;
        if model.checks_socket_options() && !socket.has_level(option.0) {
            return errno(if socket.domain == Domain::Unix { EOPNOTSUPP } else { ENOPROTOOPT });
        }
        match option {
            (SOL_SOCKET, SO_RCVTIMEO) => {
                self.socket(fd)?.receive_timeout = self.parse_timeout(value)?
            }
            (SOL_SOCKET, SO_SNDTIMEO) => {
                self.socket(fd)?.send_timeout = self.parse_timeout(value)?
            }
            (SOL_SOCKET, SO_LINGER) => {
                let [is_on, seconds] = [field(value, 0)?, field(value, 4)?].map(u32::from_ne_bytes);
                socket.resets_on_close =
                    is_on != 0 && seconds == 0 && socket.domain != Domain::Unix;
                let is_stored = is_on != 0 && model.has_exact_options() || socket.resets_on_close;
                socket.linger = is_stored.then_some(seconds);
            }
            (SOL_SOCKET, SO_BINDTODEVICE) => {
                let index = match until_nul(value) {
                    [] => 0,
                    name => Interface::named(name)?.index,
                };
                self.set_option(fd, (SOL_SOCKET, SO_BINDTOIFINDEX), &index.to_ne_bytes())?;
            }
            (SOL_IP, IP_OPTIONS) if value.is_empty() => {}
            (SOL_TCP, TCP_CONGESTION) => {
                let index = ALGORITHMS.iter().position(|name| name.as_bytes() == until_nul(value));
                socket.options.insert(option, index.ok_or(Stop::Errno(ENOENT))? as i32);
            }
            _ => self.set_integer(fd, option, value)?,
        }
        Ok(())
    }

    fn set_integer(&mut self, fd: i32, option: OptionId, value: &[u8]) -> Result<()> {
        let model = self.model;
        let row = self.find_option(option)?;
        let value = integer(option, value)?;
        let id = self.table.id(fd)?;
        let socket = self.socket_at(id);
        let value = match option {
            (SOL_SOCKET, SO_RCVBUF | SO_SNDBUF) if !model.has_exact_options() => return Ok(()),
            _ if !model.checks_socket_options() => value,
            (SOL_IPV6, IPV6_V6ONLY) if socket.local.is_some() => return errno(EINVAL),
            _ if model.has_exact_options() => socket.adjust(option, &row, value)?,
            _ if was_unchecked(option) => value,
            _ => row.check(value)?,
        };
        socket.options.insert(option, value);
        match option {
            (SOL_SOCKET, SO_TIMESTAMP) => _ = socket.options.remove(&(SOL_SOCKET, SO_TIMESTAMPNS)),
            (SOL_SOCKET, SO_TIMESTAMPNS) => _ = socket.options.remove(&(SOL_SOCKET, SO_TIMESTAMP)),
            (SOL_SOCKET, SO_RCVBUF | SO_SNDBUF) if socket.is_tcp() => self.announce_buffers(id),
            (SOL_SOCKET, SO_SNDBUF) => self.resize_unix_stream(id),
            (SOL_SOCKET, SO_RCVLOWAT) if socket.unread() > 0 => self.wake(id, EPOLLIN),
            (SOL_TCP, TCP_CORK) if value == 0 => self.uncork_stream(id),
            (SOL_TCP, TCP_NODELAY) if value != 0 => self.uncork_stream(id),
            (SOL_UDP, UDP_CORK) if value == 0 => self.uncork_datagram(id),
            // The others take effect where they are read.
            _ => {}
        }
        self.invalidate_timeouts();
        Ok(())
    }

    pub fn option(&mut self, fd: i32, option: OptionId) -> Result<Vec<u8>> {
        let Kernel { model, now, .. } = *self;
        let socket = self.socket(fd)?;
        let timeval = |timeout: Option<u64>| {
            let micros = timeout.unwrap_or(0);
            [micros / MICROS_PER_SECOND, micros % MICROS_PER_SECOND].map(u64::to_ne_bytes).concat()
        };
        Ok(match option {
            (level, _) if model.checks_socket_options() && !socket.has_level(level) => {
                return errno(EOPNOTSUPP);
            }
            (SOL_SOCKET, SO_RCVTIMEO) => timeval(socket.receive_timeout),
            (SOL_SOCKET, SO_SNDTIMEO) => timeval(socket.send_timeout),
            (SOL_SOCKET, SO_LINGER) => {
                socket.linger.map_or([0, 0], |seconds| [1, seconds]).map(u32::to_ne_bytes).concat()
            }
            (SOL_SOCKET, SO_PEERCRED) if socket.domain != Domain::Unix || socket.peer_pid == 0 => {
                [0, -1, -1].map(i32::to_ne_bytes).concat()
            }
            (SOL_SOCKET, SO_PEERCRED) => {
                credentials(if model.reports_settings() { socket.peer_pid } else { PID })
            }
            (SOL_SOCKET, SO_COOKIE) => socket.cookie.to_ne_bytes().into(),
            (SOL_SOCKET, SO_BINDTODEVICE) => match socket.option((SOL_SOCKET, SO_BINDTOIFINDEX)) {
                0 => Vec::new(),
                index => Interface::at(index as u32)?.c_name(),
            },
            (SOL_IP, IP_OPTIONS) => Vec::new(),
            (SOL_TCP, TCP_CONGESTION) => {
                let name = ALGORITHMS[socket.option(option) as usize];
                format!("{name:\0<ALGORITHM_NAME_SIZE$}").into()
            }
            (SOL_TCP, TCP_INFO) => socket.tcp_info(now),
            _ => self.integer_option(fd, option)?.to_ne_bytes().into(),
        })
    }

    fn integer_option(&mut self, fd: i32, option: OptionId) -> Result<i32> {
        let Kernel { buffer, model, .. } = *self;
        let row = self.find_option(option)?;
        let socket = self.socket(fd)?;
        Ok(match option {
            (SOL_SOCKET, SO_ACCEPTCONN) => matches!(socket.state, State::Listening(_)).into(),
            (SOL_SOCKET, SO_DOMAIN) => match socket.domain {
                Domain::Ipv4 => AF_INET,
                Domain::Ipv6 => AF_INET6,
                Domain::Unix => AF_UNIX,
                Domain::Netlink => AF_NETLINK,
                Domain::Pipe => return errno(ENOTSOCK),
            },
            (SOL_SOCKET, SO_ERROR) => std::mem::take(&mut socket.error),
            (SOL_SOCKET, SO_PROTOCOL) if socket.is_tcp() => IPPROTO_TCP,
            (SOL_SOCKET, SO_PROTOCOL) if socket.is_udp() => IPPROTO_UDP,
            (SOL_SOCKET, SO_TYPE) => socket.kind,
            (SOL_SOCKET, name @ (SO_RCVBUF | SO_SNDBUF)) => {
                socket.buffer_size(name).unwrap_or(buffer) as i32
            }
            (SOL_SOCKET, SO_RCVBUFFORCE | SO_SNDBUFFORCE) => return errno(ENOPROTOOPT),
            (SOL_SOCKET, SO_REUSEPORT) if !model.shares_ports() => {
                return self.refuse_option(row.name);
            }
            (SOL_IP, IP_MTU) | (SOL_IPV6, IPV6_MTU) => {
                socket.path_mtu().ok_or(Stop::Errno(ENOTCONN))? as i32
            }
            (SOL_TCP, TCP_MAXSEG) => socket.segment_size() as i32,
            _ if was_unchecked(option) && !model.has_exact_options() => {
                socket.options.get(&option).copied().unwrap_or(0)
            }
            _ => socket.option(option),
        })
    }
}
