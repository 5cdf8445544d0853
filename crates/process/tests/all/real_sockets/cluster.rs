//! Wildcard addresses, traffic between nodes, crashes, and calls that are not simulated.

use std::net::{Ipv6Addr, TcpListener, TcpStream, UdpSocket};
use std::os::unix::net::{UnixListener, UnixStream};

use libc::{IPV6_RECVTCLASS, IPV6_TCLASS, SOL_IPV6, cmsghdr};
use rustix::net::{self, AddressFamily, sockopt};
use splitbrain::{Faults, Nothing, Verdict, data};
use splitbrain_process::{Host, Packet, Program};
use test_support::golden::pin;

use super::{ffi, stream_socket};
use crate::scenario;

const SERVER_V6: &str = "2001:db8::1";

#[data(Copy, Saved)]
enum Listener {
    V4,
    V6,
    DualStack,
}

#[data(Copy, Saved)]
enum Case {
    Tcp { listener: Listener, over_ipv6: bool },
    Udp,
    SocketFile { removes_stale: bool },
    Home,
    Multicast,
    PeekOffset,
    Urgent,
}

fn listen(kind: Listener) -> std::io::Result<TcpListener> {
    if kind == Listener::V4 {
        return TcpListener::bind("0.0.0.0:7");
    }
    let socket = stream_socket(AddressFamily::INET6);
    sockopt::set_ipv6_v6only(&socket, kind == Listener::V6)?;
    net::bind(&socket, &std::net::SocketAddr::from((Ipv6Addr::UNSPECIFIED, 7)))?;
    net::listen(&socket, 1)?;
    Ok(socket.into())
}

impl Case {
    fn execute(self, is_server: bool) -> std::io::Result<()> {
        match self {
            Case::Tcp { listener: kind, over_ipv6 } if is_server => {
                let listener = listen(kind)?;
                assert_eq!(listen(Listener::V4).is_ok(), kind == Listener::V6);
                assert_eq!(listen(Listener::V6).is_ok(), kind == Listener::V4);
                let expected = match kind {
                    _ if over_ipv6 => "2001:db8::2",
                    Listener::V4 => "192.0.2.2",
                    _ => "::ffff:192.0.2.2",
                };
                assert_eq!(listener.accept()?.1.ip().to_string(), expected);
            }
            Case::Tcp { over_ipv6, .. } => {
                TcpStream::connect((if over_ipv6 { SERVER_V6 } else { "server" }, 7))?;
            }
            Case::Udp if is_server => {
                let socket = UdpSocket::bind("[::]:7")?;
                ffi::set_option(&socket, (SOL_IPV6, IPV6_RECVTCLASS), &1i32.to_ne_bytes())?;
                let (_, from) = socket.peek_from(&mut [0])?;
                let (_, control, _) = ffi::receive_all(&socket, 64, libc::MSG_DONTWAIT)?.remove(0);
                socket.send_to(&[control[size_of::<cmsghdr>()]], from)?;
                std::thread::park();
            }
            Case::Udp => {
                let socket = UdpSocket::bind("[::]:0")?;
                socket.connect((SERVER_V6, 7))?;
                ffi::send_twice(&socket, b"a", (SOL_IPV6, IPV6_TCLASS), &2i32.to_ne_bytes())?;
                let mut class = [0];
                socket.recv(&mut class)?;
                assert_eq!(class, [2]);
                socket.send(&[0; 1453])?;
                ffi::set_option(&socket, (SOL_IPV6, libc::IPV6_DONTFRAG), &1i32.to_ne_bytes())?;
                socket.send(&[0; 1452])?;
                assert_eq!(
                    socket.send(&[0; 1453]).unwrap_err().raw_os_error(),
                    Some(libc::EMSGSIZE)
                );
            }
            Case::SocketFile { removes_stale } => {
                if removes_stale {
                    let _ = std::fs::remove_file("/admin");
                }
                UnixListener::bind("/admin")?;
            }
            Case::Home => std::fs::write(std::env::home_dir().unwrap().join(".settings"), "")?,
            Case::Multicast => {
                UdpSocket::bind("[::]:7")?.join_multicast_v6(&"ff01::1".parse().unwrap(), 1)?
            }
            Case::PeekOffset => ffi::set_option(
                &UnixStream::pair()?.0,
                (libc::SOL_SOCKET, libc::SO_PEEK_OFF),
                &[0; 4],
            )
            .map(drop)?,
            Case::Urgent => _ = net::send(UnixStream::pair()?.0, b"a", net::SendFlags::OOB)?,
        }
        Ok(())
    }
}

impl Program for Case {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        let result = self.execute(host.name() == "server");
        host.emit(result.map(|()| String::new()).map_err(|error| error.to_string()));
    }
}

#[test]
fn a_listener_is_reachable_only_over_its_ip_versions() {
    for listener in [Listener::V4, Listener::V6, Listener::DualStack] {
        for (over_ipv6, unreachable) in [(false, Listener::V6), (true, Listener::V4)] {
            let checked =
                scenario(Case::Tcp { listener, over_ipv6 }, &["server", "client"]).explore();
            if listener == unreachable {
                checked.assert_violates("correct");
            } else {
                checked.assert_holds();
            }
        }
    }
}

#[test]
fn a_datagram_keeps_its_ip_version_and_traffic_class() {
    scenario(Case::Udp, &["server", "client"]).explore().assert_holds();
}

#[test]
fn a_stale_socket_file_prevents_a_restart() {
    let check = |removes_stale| {
        let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
        scenario(Case::SocketFile { removes_stale }, &["a"]).faults(faults).explore()
    };
    check(true).assert_holds();
    check(false).assert_violates("correct");
}

#[test]
fn the_user_has_a_home_directory() {
    scenario(Case::Home, &["a"]).explore().assert_holds();
}

#[test]
fn what_is_not_simulated_is_named() {
    for case in [Case::Multicast, Case::PeekOffset, Case::Urgent] {
        let verdict = scenario(case, &["a"]).explore().verdict;
        let Verdict::Inconclusive { why, .. } = verdict else { panic!("{verdict}") };
        // The callers depend on inlining.
        pin(why.split(';').next().unwrap());
    }
}

#[test]
fn packets_keep_their_saved_form() {
    for json in [
        r#"{"Udp":{"from_port":1,"to_port":2,"bytes":"a"}}"#,
        r#"{"Udp":{"from_port":1,"to_port":2,"bytes":"a","is_ipv6":true,"traffic_class":2,"hop_limit":9}}"#,
        r#"{"Tcp":{"connection":{"client":"n0","incarnation":0,"number":1,"port":7},"server":null,"tcp":"Reset"}}"#,
    ] {
        let packet: Packet<Case> = serde_json::from_str(json).unwrap();
        assert_eq!(serde_json::to_string(&packet).unwrap(), json);
    }
}
