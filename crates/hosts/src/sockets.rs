//! Opens a socket to each peer. Each process connects to those with lower numbers.

use std::io::{self, Read, Write};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::thread::sleep;
use std::time::Duration;

use socket2::{Domain, Socket, Type};

use crate::{Clock, Hosts};

/// How long a process waits for the others to start.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(120);
/// The timeout for connecting and for the handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// The start of the handshake, followed by the caller's number and the number of processes.
const MAGIC: [u8; 8] = *b"splitbr1";

/// Returns a socket for each process, or `None` for `me`. Stops listening once all are connected.
pub(crate) fn open(hosts: &Hosts, me: usize) -> Result<Vec<Option<TcpStream>>, String> {
    let total = hosts.processes();
    if me >= total {
        return Err(format!("there is no process {me}: those listed are 0 to {}", total - 1));
    }
    let own = hosts.reachable_addresses(me, is_local)?;
    let listener = TcpListener::bind(&own[..])
        .and_then(|listener| listener.set_nonblocking(true).map(|()| listener))
        .map_err(|error| {
            format!("{} cannot listen: {error}; list a free address of this host", hosts.name(me))
        })?;
    let mut sockets: Vec<Option<TcpStream>> = (0..total).map(|_| None).collect();
    let start = Clock::now();
    let mut unlisted_note = String::new();
    while let Some(missing) = (0..total).find(|&peer| peer != me && sockets[peer].is_none()) {
        if start.elapsed() > STARTUP_TIMEOUT {
            let name = hosts.name(missing);
            let seconds = STARTUP_TIMEOUT.as_secs();
            return Err(format!("{name} did not connect within {seconds} s{unlisted_note}"));
        }
        if missing < me
            && let Some(socket) = dial(hosts, me, &own, missing)
        {
            sockets[missing] = Some(socket);
            continue;
        }
        let Ok((socket, from)) = listener.accept() else {
            sleep(RETRY_INTERVAL);
            continue;
        };
        if !hosts.contains(from.ip()) {
            unlisted_note = format!("; {} connected, but is not listed", from.ip());
        } else if let Ok((caller, peer_total)) = read_handshake(&socket) {
            if peer_total != total || caller <= me || caller >= total {
                return Err(format!(
                    "process {caller} of {peer_total} calls process {me} of {total}: give all the same list of hosts"
                ));
            }
            sockets[caller] = Some(socket);
        }
    }
    Ok(sockets)
}

/// Whether `address` belongs to this machine.
fn is_local(address: IpAddr) -> bool {
    UdpSocket::bind((address, 0)).is_ok()
}

/// Connects from one of the `own` addresses, because the peer accepts only listed ones. The system
/// would choose the source by its routes.
fn connect_from(own: &[SocketAddr], to: SocketAddr) -> Option<TcpStream> {
    let connect = |from: &SocketAddr| -> io::Result<TcpStream> {
        let socket = Socket::new(Domain::for_address(to), Type::STREAM, None)?;
        let mut from = *from;
        from.set_port(0);
        socket.bind(&from.into())?;
        socket.connect_timeout(&to.into(), HANDSHAKE_TIMEOUT)?;
        Ok(socket.into())
    };
    let mut sources = own.iter().filter(|from| from.is_ipv4() == to.is_ipv4()).peekable();
    match sources.peek() {
        Some(_) => sources.find_map(|from| connect(from).ok()),
        // The peer may list this machine for another process, too.
        None => TcpStream::connect_timeout(&to, HANDSHAKE_TIMEOUT).ok(),
    }
}

fn dial(hosts: &Hosts, me: usize, own: &[SocketAddr], other: usize) -> Option<TcpStream> {
    let mut socket = hosts.addresses(other).iter().find_map(|to| connect_from(own, *to))?;
    let [me, total] = [me, hosts.processes()].map(|number| (number as u64).to_le_bytes());
    socket.write_all([MAGIC, me, total].as_flattened()).ok()?;
    Some(socket)
}

/// Reads the handshake: the caller's number, and the number of processes in its list.
fn read_handshake(mut socket: &TcpStream) -> io::Result<(usize, usize)> {
    let mut header = [[0; 8]; 3];
    socket.set_nonblocking(false)?;
    socket.set_read_timeout(Some(HANDSHAKE_TIMEOUT))?;
    socket.read_exact(header.as_flattened_mut())?;
    let [MAGIC, caller, total] = header else { return Err(io::ErrorKind::InvalidData.into()) };
    Ok((u64::from_le_bytes(caller) as usize, u64::from_le_bytes(total) as usize))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    /// On Linux, a connection to 127.0.0.2 comes from 127.0.0.1 unless its socket is bound.
    #[test]
    fn a_process_connects_from_its_listed_address() {
        let leader = TcpListener::bind("127.0.0.2:0").expect("a port");
        let free = TcpListener::bind("127.0.0.3:0")
            .and_then(|listener| listener.local_addr())
            .expect("a port");
        let hosts = format!("{}\n{free}", leader.local_addr().expect("bound"));
        let _sockets = open(&hosts.parse().expect("hosts"), 1).expect("the leader listens");
        let (socket, from) = leader.accept().expect("a connection");
        assert_eq!((from.ip(), read_handshake(&socket).ok()), (free.ip(), Some((1, 2))));
    }
}
