//! Unix sockets: their names, connections and datagrams. Two connected stream sockets are a pair in
//! `tcp`.

use libc::*;

use super::addresses::{Address, UnixName};
use super::ancillary::Ancillary;
use super::datagrams::{Datagrams, Link, Message};
use super::descriptors::Id;
use super::poll::STATE_CHANGE;
use super::sockets::{Domain, Socket, State};
use super::{Kernel, Result, Stop, USER_ID, errno};

/// The largest datagram is this much smaller than the send buffer.
const RESERVED_BYTES: usize = 32;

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
    /// Each type of socket has its own abstract names.
    Abstract(i32, Vec<u8>),
}

/// Returns the `ucred` of a process.
pub(super) fn credentials(pid: usize) -> Vec<u8> {
    [pid as u32, USER_ID, USER_ID].map(u32::to_ne_bytes).concat()
}

impl UnixName {
    /// Returns the address that `recvfrom` reports.
    pub(super) fn as_sender(&self) -> Option<Address> {
        (*self != UnixName::Unnamed).then(|| Address::Unix(self.clone()))
    }
}

impl Kernel {
    pub(super) fn bind_unix(&mut self, id: Id, address: Address) -> Result {
        let Address::Unix(name) = address else { return errno(EINVAL) };
        let socket = self.socket_at(id);
        if socket.unix.local != UnixName::Unnamed {
            return errno(EINVAL);
        }
        let binding = Some(match &name {
            UnixName::Unnamed => {
                let mut names = (socket.cookie..).map(|number| format!("{number:05x}").into());
                names.any(|name| {
                    self.bind_unix(id, Address::Unix(UnixName::Abstract(name))).is_ok()
                });
                return Ok(0);
            }
            UnixName::Abstract(name) => Binding::Abstract(socket.kind, name.clone()),
            UnixName::Path(path) => match self.make_socket_file(path) {
                Err(Stop::Errno(EEXIST)) => return errno(EADDRINUSE),
                inode => Binding::Inode(inode?),
            },
        });
        if self.find_socket(|other| other.unix.binding == binding).is_some() {
            return errno(EADDRINUSE);
        }
        let names = &mut self.socket_at(id).unix;
        names.local = name;
        names.binding = binding;
        Ok(0)
    }

    /// Gives a name to a socket that passes credentials, as Linux does when it connects or sends.
    fn name_if_passing(&mut self, id: Id) -> Result<()> {
        let socket = self.socket_at(id);
        if socket.has(SOL_SOCKET, SO_PASSCRED) && socket.unix.local == UnixName::Unnamed {
            self.bind_unix(id, Address::Unix(UnixName::Unnamed))?;
        }
        Ok(())
    }

    /// Returns the socket of the type `kind` that is bound to `address`.
    fn find_unix(&mut self, kind: i32, address: Address) -> Result<Id> {
        let binding = Some(match address {
            Address::Unix(UnixName::Path(path)) => {
                Binding::Inode(self.status((AT_FDCWD, &path), 0)?.inode)
            }
            Address::Unix(UnixName::Abstract(name)) => Binding::Abstract(kind, name),
            _ => return errno(EINVAL),
        });
        match self.find_socket(|other| other.unix.binding == binding) {
            Some(id) if self.socket_at(id).kind == kind => Ok(id),
            Some(_) => errno(EPROTOTYPE),
            None => errno(ECONNREFUSED),
        }
    }

    pub(super) fn connect_unix(&mut self, client: Id, address: Address) -> Result {
        let kind = self.socket_at(client).kind;
        self.name_if_passing(client)?;
        let target = self.find_unix(kind, address)?;
        let [local, peer] = [target, client].map(|id| self.socket_at(id).unix.local.clone());
        if kind == SOCK_DGRAM {
            self.check_sender(client, target)?;
            self.socket_at(client).unix.peer = local;
            self.set_link(client, Link::Open(target));
            return Ok(0);
        }
        if !matches!(&self.socket_at(target).state, State::Listening(it) if !it.is_shut) {
            return errno(ECONNREFUSED);
        }
        match self.socket_at(client).state {
            State::Fresh => {}
            State::Stream(_) | State::Datagrams(_) => return errno(EISCONN),
            State::Listening(_) => return errno(EINVAL),
        }
        let mut server = Socket::new(Domain::Unix, kind);
        let inherited = (SOL_SOCKET, SO_PASSCRED);
        server.options.insert(inherited, self.socket_at(target).option(inherited));
        self.socket_at(client).unix.peer = local.clone();
        server.unix = UnixNames { local, peer, binding: None };
        let server = self.add_socket(server, O_RDWR);
        self.join_unix([client, server]);
        self.socket_at(client).peer_pid = self.socket_at(target).peer_pid;
        self.queue_connection(target, server);
        Ok(0)
    }

    /// Connects two sockets of one type.
    pub(super) fn join_unix(&mut self, [first, second]: [Id; 2]) {
        if self.socket_at(first).kind == SOCK_STREAM {
            self.join_pair([first, second], self.buffer);
            return self.resize_unix_stream(first);
        }
        for (id, peer) in [(first, second), (second, first)] {
            let datagrams = Datagrams { link: Link::Open(peer), ..Datagrams::default() };
            self.socket_at(id).state = State::Datagrams(datagrams);
            self.socket_at(id).peer_pid = self.process().id;
        }
    }

    /// Changes the peer of a datagram socket, which discards what the old one has sent.
    pub(super) fn set_link(&mut self, id: Id, link: Link) {
        let old = std::mem::replace(&mut self.socket_at(id).datagrams().link, link);
        if old != Link::None && old != link {
            self.discard_datagrams(id);
        }
    }

    fn discard_datagrams(&mut self, id: Id) {
        let datagrams = self.socket_at(id).datagrams();
        datagrams.bytes = 0;
        let ancillary = datagrams.queue.drain(..).filter_map(|message| message.ancillary);
        let rights = ancillary.flat_map(|ancillary| ancillary.rights).collect();
        self.drop_rights(rights);
        self.threads.notify();
    }

    /// Checks that `to` is not connected to a third socket.
    fn check_sender(&self, from: Id, to: Id) -> Result<()> {
        let link = self.socket_ref(to).link();
        if link == Link::None || link == Link::Open(from) { Ok(()) } else { errno(EPERM) }
    }

    pub(super) fn linked_to(&self, id: Id) -> Vec<Id> {
        let linked = self.sockets().filter(|(_, other)| other.link() == Link::Open(id));
        linked.map(|(other, _)| other).collect()
    }

    /// Returns whether a datagram has to wait for room in the queue of `to`.
    pub(super) fn is_congested(&self, from: &Socket, to: Id) -> bool {
        let capacity = from.buffer_size(SO_SNDBUF).unwrap_or(self.buffer);
        matches!(&self.socket_ref(to).state, State::Datagrams(queue) if queue.bytes >= capacity)
    }

    pub(super) fn send_unix_datagram(
        &mut self,
        id: Id,
        bytes: &[u8],
        to: Option<Address>,
        ancillary: Ancillary,
    ) -> Result {
        self.name_if_passing(id)?;
        let default_size = self.buffer;
        let socket = self.socket_at(id);
        socket.take_error()?;
        if bytes.len() + RESERVED_BYTES > socket.buffer_size(SO_SNDBUF).unwrap_or(default_size) {
            return errno(EMSGSIZE);
        }
        let from = socket.unix.local.as_sender();
        let target = match (to.filter(|_| socket.kind == SOCK_DGRAM), socket.link()) {
            (None, Link::None) => return errno(ENOTCONN),
            _ if socket.datagrams().is_write_shut => return errno(EPIPE),
            (Some(address), _) => self.find_unix(SOCK_DGRAM, address)?,
            (None, Link::Open(peer)) => peer,
            (None, Link::Closed) => {
                self.set_link(id, Link::None);
                return errno(ECONNREFUSED);
            }
        };
        self.check_sender(id, target)?;
        if self.socket_at(target).datagrams().is_read_shut {
            return errno(EPIPE);
        }
        if self.is_congested(self.socket_ref(id), target) {
            return errno(EAGAIN);
        }
        let ancillary = Some(self.pack([id, target], ancillary));
        let payload = bytes.to_vec();
        self.enqueue(target, Message { from, payload, ancillary, ..Message::default() });
        Ok(bytes.len())
    }

    pub(super) fn shut_down_unix_datagrams(&mut self, id: Id, how: i32) {
        let socket = self.socket_at(id);
        socket.datagrams().shut_down(how);
        if let (SOCK_SEQPACKET, Link::Open(peer)) = (socket.kind, socket.link()) {
            let datagrams = self.socket_at(peer).datagrams();
            datagrams.is_read_shut |= how != SHUT_RD;
            datagrams.is_write_shut |= how != SHUT_WR;
            self.wake(peer, STATE_CHANGE);
        }
        self.wake(id, STATE_CHANGE);
    }

    pub(super) fn close_unix_datagrams(&mut self, id: Id) {
        let socket = self.socket_at(id);
        let resets = socket.awaits_accept || !socket.datagrams().queue.is_empty();
        socket.datagrams().link = Link::None;
        for other in self.linked_to(id) {
            let peer = self.socket_at(other);
            peer.datagrams().link = Link::Closed;
            if peer.kind == SOCK_SEQPACKET {
                peer.error = if resets { ECONNRESET } else { 0 };
                self.shut_down_unix_datagrams(other, SHUT_RDWR);
            } else if resets {
                self.wake(other, EPOLLOUT);
            }
        }
        self.discard_datagrams(id);
    }
}
