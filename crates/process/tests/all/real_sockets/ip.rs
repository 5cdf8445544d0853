//! Scripts for TCP and UDP, over IPv4 and IPv6.

use std::net::{IpAddr, Ipv6Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::OwnedFd;
use std::thread;

use libc::*;
use rustix::net::{self, AddressFamily, Shutdown, sockopt};

use super::{Log, ffi, spawn_blocked, stream_socket};

const V4: &str = "127.0.0.1";
const V6: &str = "::1";
const MAPPED: &str = "::ffff:127.0.0.1";

fn address(ip: &str, port: u16) -> SocketAddr {
    SocketAddr::new(ip.parse().unwrap(), port)
}

/// Returns a bound socket that does not listen yet.
fn closed_port() -> (OwnedFd, SocketAddr) {
    let socket = stream_socket(AddressFamily::INET);
    net::bind(&socket, &address(V4, 0)).unwrap();
    let local = net::getsockname(&socket).unwrap().try_into().unwrap();
    (socket, local)
}

pub fn shutdown_wakes_a_udp_reader(log: &mut Log) {
    for is_connected in [false, true] {
        let socket = UdpSocket::bind((V4, 0)).unwrap();
        let local = socket.local_addr().unwrap();
        if is_connected {
            socket.connect(local).unwrap();
        }
        thread::scope(|scope| {
            let reader = spawn_blocked(scope, || socket.recv(&mut [0]));
            log.call(net::shutdown(&socket, Shutdown::Read));
            log.call(reader.join().unwrap());
        });
        socket.set_nonblocking(true).unwrap();
        for _ in 0..2 {
            log.poll(&socket);
            log.call(socket.send_to(b"a", local));
            log.pause();
            log.read(&socket, 1);
            log.call(net::shutdown(&socket, Shutdown::Write));
        }
    }
}

pub fn a_refused_socket_connects_again(log: &mut Log) {
    let (server, to) = closed_port();
    let client = stream_socket(AddressFamily::INET);
    (0..2).for_each(|_| log.call(net::connect(&client, &to)));
    net::listen(&server, 1).unwrap();
    (0..2).for_each(|_| log.call(net::connect(&client, &to)));
    drop(server);
    log.pause();
    log.call(net::connect(&client, &to));
}

pub fn a_repeated_connect_reports_the_result_once(log: &mut Log) {
    let (server, to) = closed_port();
    let client = stream_socket(AddressFamily::INET);
    rustix::io::ioctl_fionbio(&client, true).unwrap();
    for attempt in 0..7 {
        log.call(net::connect(&client, &to));
        log.pause();
        match attempt {
            2 => log.call(sockopt::socket_error(&client)),
            3 => net::listen(&server, 1).unwrap(),
            _ => {}
        }
    }
}

pub fn short_option_values(log: &mut Log) {
    let socket = UdpSocket::bind((V4, 0)).unwrap();
    for name in [SO_KEEPALIVE, SO_LINGER, SO_RCVTIMEO] {
        log.call(ffi::set_option(&socket, (SOL_SOCKET, name), &[0; 16][..3]));
    }
    log.call(ffi::set_option(&socket, (SOL_IP, IP_TOS), &[4; 4][..1]));
    log.call(ffi::option(&socket, (SOL_IP, IP_TOS)));
}

fn options(log: &mut Log, ip: &str) {
    let socket = UdpSocket::bind((ip, 0)).unwrap();
    let levels: [(i32, &[i32]); 3] = [
        (SOL_IP, &[IP_TOS, IP_RECVTOS, IP_PKTINFO, IP_MTU_DISCOVER]),
        (SOL_UDP, &[UDP_SEGMENT, UDP_GRO]),
        (
            SOL_IPV6,
            &[
                IPV6_TCLASS,
                IPV6_RECVTCLASS,
                IPV6_RECVPKTINFO,
                IPV6_MTU_DISCOVER,
                IPV6_DONTFRAG,
                IPV6_V6ONLY,
                IPV6_UNICAST_HOPS,
            ],
        ),
    ];
    for (level, names) in levels {
        for &name in names {
            for value in [0i32, 3, -1, 300, 70_000] {
                log.value((level, name, value));
                log.call(ffi::set_option(&socket, (level, name), &value.to_ne_bytes()));
                log.call(ffi::option(&socket, (level, name)));
            }
        }
    }
    for name in [SO_DOMAIN, SO_TYPE] {
        log.call(ffi::option(&socket, (SOL_SOCKET, name)));
    }
}

pub fn ipv4_options(log: &mut Log) {
    options(log, V4);
}

pub fn ipv6_options(log: &mut Log) {
    options(log, V6);
}

fn control_messages(log: &mut Log, ip: &str) {
    let [sender, receiver] = [(ip, 0); 2].map(|local| UdpSocket::bind(local).unwrap());
    sender.connect(receiver.local_addr().unwrap()).unwrap();
    let source = ip.parse().unwrap_or(Ipv6Addr::UNSPECIFIED).octets();
    let messages: [((i32, i32), &[u8]); 9] = [
        ((SOL_IP, IP_TOS), &[2]),
        ((SOL_IP, IP_TOS), &1i32.to_ne_bytes()),
        ((SOL_IP, IP_TOS), &256i32.to_ne_bytes()),
        ((SOL_IPV6, IPV6_TCLASS), &3i32.to_ne_bytes()),
        ((SOL_IPV6, IPV6_TCLASS), &[3]),
        ((SOL_UDP, UDP_SEGMENT), &2u16.to_ne_bytes()),
        ((SOL_UDP, UDP_SEGMENT), &2u32.to_ne_bytes()),
        ((SOL_IP, IP_PKTINFO), &[0, 0, 0, 0, 127, 0, 0, 2, 0, 0, 0, 0]),
        ((SOL_IPV6, IPV6_PKTINFO), &[&source[..], &[0; 4]].concat()),
    ];
    for space in [128, 128, 18, 40, 0] {
        for (kind, value) in messages {
            log.value((ip, space, kind));
            log.call(ffi::send_twice(&sender, b"abcde", kind, value));
            thread::sleep(log.pause);
            receiver.set_nonblocking(true).unwrap();
            log.call(receiver.peek_from(&mut [0]).map(|(_, from)| from.ip()));
            log.call(ffi::receive_all(&receiver, space, MSG_DONTWAIT));
        }
        for option in [
            (SOL_IP, IP_RECVTOS),
            (SOL_IP, IP_PKTINFO),
            (SOL_IPV6, IPV6_RECVTCLASS),
            (SOL_IPV6, IPV6_RECVPKTINFO),
        ] {
            log.call(ffi::set_option(&receiver, option, &1i32.to_ne_bytes()));
        }
        for option in [(SOL_IP, IP_TOS), (SOL_IPV6, IPV6_TCLASS), (SOL_UDP, UDP_SEGMENT)] {
            log.call(ffi::set_option(&sender, option, &4i32.to_ne_bytes()));
        }
    }
    log.call(sender.send(&[0; 1000]));
}

pub fn ipv4_control_messages(log: &mut Log) {
    control_messages(log, V4);
}

pub fn ipv6_control_messages(log: &mut Log) {
    control_messages(log, V6);
    control_messages(log, MAPPED);
}

pub fn a_batch_waits_for_one_datagram_or_for_all(log: &mut Log) {
    let [sender, receiver] = [(V4, 0); 2].map(|local| UdpSocket::bind(local).unwrap());
    sender.connect(receiver.local_addr().unwrap()).unwrap();
    for (flags, count) in [(MSG_WAITFORONE, 1), (0, ffi::BATCH)] {
        thread::scope(|scope| {
            let reader = spawn_blocked(scope, || ffi::receive_all(&receiver, 0, flags));
            for number in 0..count {
                log.call(sender.send(&[number as u8]));
                log.pause();
            }
            log.call(reader.join().unwrap());
        });
    }
}

pub fn ipv6_and_mapped_addresses(log: &mut Log) {
    let ips = |stream: &TcpStream| -> [IpAddr; 2] {
        [stream.local_addr(), stream.peer_addr()].map(|address| address.unwrap().ip())
    };
    for (server, client) in [(V6, V6), (V4, MAPPED), (MAPPED, V4), (MAPPED, MAPPED)] {
        let listener = TcpListener::bind((server, 0)).unwrap();
        let to = address(client, listener.local_addr().unwrap().port());
        let stream = TcpStream::connect(to).unwrap();
        let (accepted, from) = listener.accept().unwrap();
        log.value((ips(&stream), ips(&accepted), from.ip()));
        log.call(TcpListener::bind(to).map(drop));
        let only_v6 = stream_socket(AddressFamily::INET6);
        sockopt::set_ipv6_v6only(&only_v6, true).unwrap();
        log.call(net::getsockname(&only_v6));
        for socket in [only_v6, stream_socket(AddressFamily::INET)] {
            log.call(net::bind(&socket, &address(client, 0)));
            log.call(net::connect(&socket, &to));
        }
        let receiver = UdpSocket::bind((server, 0)).unwrap();
        receiver.set_nonblocking(true).unwrap();
        let to = address(client, receiver.local_addr().unwrap().port());
        for source in [V4, V6, MAPPED] {
            let sender = UdpSocket::bind((source, 0)).unwrap();
            log.value((source, client));
            log.call(sender.send_to(b"a", to));
            log.pause();
            log.call(receiver.recv_from(&mut [0]).map(|(_, from)| from.ip()));
        }
    }
}
