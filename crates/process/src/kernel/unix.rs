//! The names of Unix stream sockets. Once connected, two of them are a socket pair.

use libc::*;

use super::addresses::{Address, UnixName};
use super::sockets::{Domain, Socket, State};
use super::{Kernel, Result, Stop, errno, unsupported};

#[derive(Default)]
pub(super) struct UnixNames {
    pub local: UnixName,
    pub peer: UnixName,
    /// What the socket itself is bound to. An accepted socket only has its listener's name.
    pub binding: Option<Binding>,
}

#[derive(PartialEq, Eq)]
pub(super) enum Binding {
    /// A socket file, under whatever names it has now.
    Inode(u32),
    Abstract(Vec<u8>),
}

impl Kernel {
    pub(super) fn bind_unix(&mut self, fd: i32, address: Address) -> Result {
        let Address::Unix(name) = address else { return errno(EINVAL) };
        if self.socket(fd)?.unix.local != UnixName::Unnamed {
            return errno(EINVAL);
        }
        let binding = Some(match &name {
            UnixName::Unnamed => return unsupported("a Unix socket with an automatic name"),
            UnixName::Abstract(name) => Binding::Abstract(name.clone()),
            UnixName::Path(path) => match self.make_socket_file(path) {
                Err(Stop::Errno(EEXIST)) => return errno(EADDRINUSE),
                inode => Binding::Inode(inode?),
            },
        });
        if self.find_socket(|other| other.unix.binding == binding).is_some() {
            return errno(EADDRINUSE);
        }
        let names = &mut self.socket(fd)?.unix;
        names.local = name;
        names.binding = binding;
        Ok(0)
    }

    pub(super) fn connect_unix(&mut self, fd: i32, address: Address) -> Result {
        let binding = Some(match address {
            Address::Unix(UnixName::Path(path)) => {
                Binding::Inode(self.status((AT_FDCWD, &path), 0)?.inode)
            }
            Address::Unix(UnixName::Abstract(name)) => Binding::Abstract(name),
            Address::Unix(UnixName::Unnamed) | Address::Ip(_) => return errno(EINVAL),
        });
        let listener = self.find_socket(|other| {
            matches!(other.state, State::Listening(_)) && other.unix.binding == binding
        });
        let listener = listener.ok_or(Stop::Errno(ECONNREFUSED))?;
        let client = self.table.id(fd)?;
        match self.socket_at(client).state {
            State::Fresh => {}
            State::Stream(_) => return errno(EISCONN),
            _ => return errno(EINVAL),
        }
        let server = self.table.add_description(Socket::object(Domain::Unix, State::Fresh), O_RDWR);
        let [local, peer] = [listener, client].map(|id| self.socket_at(id).unix.local.clone());
        self.socket_at(client).unix.peer = local.clone();
        self.socket_at(server).unix = UnixNames { local, peer, binding: None };
        self.join_pair([client, server], self.buffer);
        self.socket_at(client).peer_pid = self.socket_at(listener).peer_pid;
        self.queue_connection(listener, server);
        Ok(0)
    }
}
