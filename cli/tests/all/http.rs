//! The HTTP of the server of `play`.

use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::process::Child;

use test_support::deadline::{DEADLINE, TimedReader};

use super::{binary, parse_json};

struct Server {
    process: Child,
    /// Its address and port.
    authority: String,
}

impl Server {
    fn start() -> Server {
        let mut process = binary("play raft --no-open --json --port 0").spawn().expect("it starts");
        let mut out = BufReader::new(TimedReader::new(process.stdout.take().expect("a pipe")));
        let mut message = String::new();
        while out.read_line(&mut message).expect("text") > 0 && !message.ends_with("}\n") {}
        let message = parse_json(&message);
        let address = message["address"].as_str().expect("an address");
        Server { process, authority: address.split('/').nth(2).expect("a URL").to_string() }
    }

    fn connect(&self) -> TcpStream {
        let socket = TcpStream::connect(&self.authority).expect("it listens");
        socket.set_read_timeout(Some(DEADLINE)).expect("a timeout");
        socket
    }

    /// Sends `lines`, and returns the head and the body of the response. `HOST` is the server.
    fn ask(&self, lines: &str) -> (String, String) {
        let mut socket = self.connect();
        let lines = lines.replace("HOST", &self.authority).replace('\n', "\r\n");
        socket.write_all(lines.as_bytes()).expect("sent");
        socket.shutdown(Shutdown::Write).expect("closed");
        let mut response = String::new();
        socket.read_to_string(&mut response).expect("a response");
        let (head, body) = response.split_once("\r\n\r\n").expect("a head");
        (head.to_string(), body.to_string())
    }

    fn status(&self, lines: &str) -> u16 {
        self.ask(lines).0.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn a_forwarded_port_is_served_but_only_to_its_own_page() {
    let server = Server::start();
    for (host, origin, status) in [
        ("localhost:9000", None, 200),
        ("127.0.0.1:9000", Some("http://127.0.0.1:9000"), 200),
        ("[::1]:9000", Some("http://[::1]:9000"), 200),
        ("LocalHost:9000", Some("http://localhost:9000"), 200),
        ("localhost", Some("http://localhost"), 200),
        ("localhost:80", Some("http://localhost"), 200),
        ("localhost", Some("http://localhost:81"), 403),
        ("localhost:81", Some("http://localhost"), 403),
        ("localhost:9000", Some("http://127.0.0.1:9000"), 403),
        ("localhost:9000", Some("http://example.org:9000"), 403),
        ("localhost:9000", Some("null"), 403),
        ("HOST", Some("http://localhost:9000"), 403),
        ("example.org:9000", Some("http://example.org:9000"), 403),
        ("localhost.example.org", None, 403),
        ("127.0.0.1.example.org:9000", None, 403),
        ("localhost:9000@example.org", None, 403),
    ] {
        let origin = origin.map_or(String::new(), |origin| format!("Origin: {origin}\n"));
        let request = format!("GET / HTTP/1.1\nHost: {host}\n{origin}\n");
        assert_eq!(server.status(&request), status, "{request}");
    }
}

#[test]
fn head_is_answered_like_get_without_the_body() {
    let server = Server::start();
    for rest in ["/ HTTP/1.1\nHost: HOST\n\n", "/other HTTP/1.1\nHost: HOST\n\n", "/ HTTP/1.1\n\n"]
    {
        let (head, body) = server.ask(&format!("GET {rest}"));
        assert!(!body.is_empty());
        assert_eq!(server.ask(&format!("HEAD {rest}")), (head, String::new()));
    }
}

#[test]
fn a_body_that_is_shorter_than_announced_is_refused() {
    let server = Server::start();
    let body = r#"{"way":""}"#;
    for (length, status) in [(body.len(), 200), (body.len() + 1, 400)] {
        let request =
            format!("POST /window HTTP/1.1\nHost: HOST\nContent-Length: {length}\n\n{body}");
        assert_eq!(server.status(&request), status);
    }
}

#[test]
fn idle_connections_do_not_delay_a_request() {
    let server = Server::start();
    let idle = Vec::from_iter((0..20).map(|_| server.connect()));
    assert_eq!(server.status("GET / HTTP/1.1\nHost: HOST\n\n"), 200);
    // The response has come before the server gave up on any of them.
    for mut socket in idle {
        socket.set_nonblocking(true).expect("a socket");
        assert_eq!(socket.read(&mut [0]).map_err(|error| error.kind()), Err(ErrorKind::WouldBlock));
    }
}
