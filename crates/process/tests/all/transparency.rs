//! A program notices neither the description of its traffic nor the packets that real TCP lacks.

use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream, ToSocketAddrs, UdpSocket};
use std::thread::{park, sleep};
use std::time::Duration;

use rustix::net::{AddressFamily, connect, sockopt};
use splitbrain::{NodeId, Nothing, RawNode, data};
use splitbrain_process::{Host, Output, Process, Program};

use crate::real_sockets::{ffi, stream_socket};
use crate::{scenario, with_model};

/// An HTTP/2 request. Its last five bytes are its headers, with a Huffman-coded path.
const REQUEST: &[u8] =
    b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\x05\x01\x05\0\0\0\x01\x82\x86\x04\x81\x63";

#[data(Copy, Saved)]
enum Case {
    /// The client reports its hash keys after a request, which it may also decode with a library.
    Request {
        is_http2: bool,
        has_map: bool,
        decodes: bool,
    },
    BufferSizes,
    QueuedOutput,
    ClosedUdpPort {
        has_exited: bool,
    },
}

impl Case {
    fn serve(self) -> io::Result<()> {
        if self == (Case::ClosedUdpPort { has_exited: true }) {
            return Ok(());
        }
        let listener = TcpListener::bind("0.0.0.0:7")?;
        if self == Case::BufferSizes {
            sockopt::set_socket_recv_buffer_size(&listener, 1 << 16)?;
        }
        listener.accept()?.0.read_exact(&mut [0; REQUEST.len()])?;
        loop {
            park();
        }
    }

    fn call(self) -> io::Result<String> {
        let server = "server:7".to_socket_addrs()?.next().unwrap();
        let mut stream = TcpStream::from(stream_socket(AddressFamily::INET));
        match self {
            Case::Request { is_http2, has_map, decodes } => {
                let _keys = has_map.then(RandomState::new);
                connect(&stream, &server)?;
                stream.write_all(&[if is_http2 { b"P" } else { b"Q" }, &REQUEST[1..]].concat())?;
                stream.read_to_end(&mut Vec::new())?;
                if decodes {
                    loona_hpack::Decoder::new().decode(&REQUEST[REQUEST.len() - 5..]).unwrap();
                }
                return Ok(RandomState::new().hash_one(0).to_string());
            }
            Case::BufferSizes => {
                sockopt::set_socket_recv_buffer_size(&stream, 1 << 16)?;
                connect(&stream, &server)?;
                stream.write_all(&[0; REQUEST.len()])?;
                stream.read_to_end(&mut Vec::new())?;
            }
            Case::QueuedOutput => {
                connect(&stream, &server)?;
                stream.write_all(&[0; REQUEST.len()])?;
                assert!(ffi::queued_output(&stream) > 0);
                sleep(Duration::from_secs(1));
                stream.take_error()?.map_or(Ok(()), Err)?;
            }
            Case::ClosedUdpPort { .. } => {
                let socket = UdpSocket::bind("0.0.0.0:0")?;
                socket.connect(server)?;
                socket.send(b"a")?;
                assert_eq!(socket.recv(&mut [0]).unwrap_err().kind(), ErrorKind::ConnectionRefused);
            }
        }
        Ok(String::new())
    }
}

impl Program for Case {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        if host.name() == "client" {
            host.emit(self.call().map_err(|error| error.to_string()));
        } else if let Err(error) = self.serve() {
            host.emit(Err(error.to_string()));
        }
    }
}

const HOSTS: [&str; 2] = ["server", "client"];

/// Returns the client's report, and whether its request was decoded.
fn exchange(case: Case, model: &str) -> (String, bool) {
    let process: Process<Case> = with_model(scenario(case, &HOSTS), model).protocol;
    let mut nodes = [0, 1].map(|id| RawNode::new(process.clone(), NodeId(id), 2));
    let (mut packets, mut is_decoded) = (nodes[1].start().sent, false);
    loop {
        let (to, packet) = packets.remove(0);
        is_decoded |= format!("{packet:?}").contains("h2 GET /");
        let mut effects = nodes[to.index()].on_message(NodeId(1 - to.0), packet);
        if let Some(Output::Event(report)) = effects.events.pop() {
            return (report.unwrap(), is_decoded);
        }
        packets.extend(effects.sent);
    }
}

#[test]
fn describing_traffic_does_not_change_a_run() {
    for has_map in [false, true] {
        let run = |is_http2| exchange(Case::Request { is_http2, has_map, decodes: false }, "v4");
        let (report, is_decoded) = run(true);
        assert!(is_decoded);
        assert_eq!(run(false), (report, false));
    }
}

#[test]
fn older_kernels_change_hash_keys_as_their_decoder_did() {
    let run =
        |is_http2, decodes| exchange(Case::Request { is_http2, has_map: true, decodes }, "v3").0;
    assert_eq!(run(true, false), run(false, true));
    assert_ne!(run(true, false), run(false, false));
}

#[test]
fn internal_packets_reset_no_connection() {
    for case in [Case::BufferSizes, Case::QueuedOutput] {
        let check = || scenario(case, &HOSTS);
        check().explore().assert_holds();
        check().simulate(crate::effort(30, 300), 1).assert_holds();
        with_model(check(), "v3").explore().assert_violates("correct");
    }
}

#[test]
fn a_closed_udp_port_refuses_another_host() {
    for has_exited in [false, true] {
        scenario(Case::ClosedUdpPort { has_exited }, &HOSTS).explore().assert_holds();
    }
}
