//! Sockets and readiness.

use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

#[test]
fn a_host_has_its_own_interfaces_and_reaches_no_real_socket() {
    let folder = tempfile::tempdir().unwrap();
    let name = format!("{}/socket", folder.path().display());
    let addresses = [SocketAddr::from_pathname(&name), SocketAddr::from_abstract_name(&name)];
    let sockets = addresses.map(|address| UnixDatagram::bind_addr(&address.unwrap()).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    let lines = crate::in_host("network", &[&name, &port]).unwrap();
    assert_eq!(lines[..3], ["ENOENT", "ECONNREFUSED", "ECONNREFUSED"]);
    assert_eq!(
        lines[3..],
        [
            "lo 127.0.0.1 255.0.0.0",
            "eth0 192.0.2.1 255.255.255.0",
            "lo ::1 ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff",
            "eth0 2001:db8::1 ffff:ffff:ffff:ffff::"
        ]
    );
    for socket in sockets {
        socket.set_nonblocking(true).unwrap();
        assert_eq!(socket.recv(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
    }
    listener.set_nonblocking(true).unwrap();
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn sockets_behave_as_on_linux() {
    crate::compare("sockets");
}

#[test]
fn ipv6_behaves_as_on_linux() {
    match TcpListener::bind("[::1]:0") {
        Ok(_) => crate::compare("ipv6"),
        Err(_) => eprintln!("not compared, because this machine has no IPv6"),
    }
}

#[test]
fn buffer_sizes_limit_the_unread_bytes_of_a_connection() {
    crate::compare("buffers");
}

#[test]
fn poll_keeps_a_socket_open_that_another_thread_closes() {
    crate::compare("closed_poll");
}

#[test]
fn a_closed_udp_port_refuses_a_connected_socket() {
    crate::compare("refused");
}
