//! The part of HTTP/1.1 that the page needs: one request per connection, with limits on its size.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

/// The most bytes of a request line with its headers. Browsers send the cookies of all local ports.
const MAX_HEAD_BYTES: u64 = 1 << 18;
/// The most bytes of a body: a file of many thousand steps.
const MAX_BODY_BYTES: u64 = 1 << 24;
/// How long a client may stay silent, or refuse to read.
const TIMEOUT: Duration = Duration::from_secs(5);

/// A response: its status, its media type and its body.
pub(super) type Response = (u16, &'static str, String);

/// Calls `handle` for each connection, until the process ends. Each has a thread of its own, so that
/// an idle one delays no other.
pub(super) fn serve(listener: &TcpListener, handle: impl Fn(TcpStream) -> io::Result<()> + Sync) {
    thread::scope(|scope| {
        for socket in listener.incoming() {
            // A client that has gone away needs no answer. Without a thread, the connection is closed.
            let answer = |socket| thread::Builder::new().spawn_scoped(scope, || handle(socket));
            if socket.and_then(answer).is_err() {
                // The process may be out of threads or descriptors until other connections end.
                thread::sleep(Duration::from_millis(50));
            }
        }
    });
}

/// Returns whether a request is addressed to a loopback name and does not come from another site.
///
/// The name defeats DNS rebinding. The port may be any, because a tunnel changes it.
pub(super) fn is_same_origin(host: Option<&str>, origin: Option<&str>) -> bool {
    let Some(host) = host.and_then(loopback_authority) else { return false };
    origin.is_none_or(|origin| {
        origin.strip_prefix("http://").and_then(loopback_authority) == Some(host)
    })
}

/// Splits `localhost:9000` into its name and its port, if that is a loopback name.
fn loopback_authority(authority: &str) -> Option<(&'static str, u16)> {
    let authority = authority.to_ascii_lowercase();
    ["127.0.0.1", "localhost", "[::1]"].into_iter().find_map(|name| {
        match authority.strip_prefix(name)? {
            // Clients leave out the default port (RFC 9110, section 4.2.3).
            "" => Some((name, 80)),
            port => Some((name, port.strip_prefix(':')?.parse().ok()?)),
        }
    })
}

/// A request without its body.
pub(super) struct Head {
    /// A `HEAD` request has `GET` here, and the connection leaves out the body of its response.
    pub(super) method: String,
    pub(super) path: String,
    headers: Vec<(String, String)>,
}

impl Head {
    /// Returns the value of the first header called `name`.
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        let header = self.headers.iter().find(|(field, _)| field.eq_ignore_ascii_case(name));
        header.map(|(_, value)| value.as_str())
    }
}

/// A connection from a client.
pub(super) struct Connection<'a> {
    reader: BufReader<&'a TcpStream>,
    is_head_request: bool,
}

fn error_response(status: u16, message: impl ToString) -> Response {
    (status, "text/plain", message.to_string())
}

impl Connection<'_> {
    pub(super) fn new(socket: &TcpStream) -> io::Result<Connection<'_>> {
        socket.set_read_timeout(Some(TIMEOUT))?;
        socket.set_write_timeout(Some(TIMEOUT))?;
        socket.set_nodelay(true)?;
        Ok(Connection { reader: BufReader::new(socket), is_head_request: false })
    }

    /// Waits for a request. Browsers open spare connections on which none comes.
    pub(super) fn has_request(&mut self) -> bool {
        self.reader.fill_buf().is_ok_and(|bytes| !bytes.is_empty())
    }

    /// Reads the request line and the headers.
    pub(super) fn head(&mut self) -> Result<Head, Response> {
        let mut bytes = Vec::new();
        let mut limited = self.reader.by_ref().take(MAX_HEAD_BYTES);
        while !bytes.ends_with(b"\n\r\n") && !bytes.ends_with(b"\n\n") {
            if limited.read_until(b'\n', &mut bytes).map_err(|error| error_response(400, error))?
                == 0
            {
                return Err(error_response(400, "the headers are incomplete or too long"));
            }
        }
        let mut headers = [httparse::EMPTY_HEADER; 128];
        let mut request = httparse::Request::new(&mut headers);
        request.parse(&bytes).map_err(|error| error_response(400, error))?;
        let owned = |header: &httparse::Header<'_>| {
            (header.name.to_string(), String::from_utf8_lossy(header.value).into_owned())
        };
        let method = request.method.unwrap_or_default();
        self.is_head_request = method == "HEAD";
        Ok(Head {
            method: if self.is_head_request { "GET" } else { method }.to_string(),
            path: request.path.unwrap_or_default().to_string(),
            headers: request.headers.iter().map(owned).collect(),
        })
    }

    /// Reads the body that `head` announces.
    pub(super) fn body(&mut self, head: &Head) -> Result<Vec<u8>, Response> {
        let length = head.header("Content-Length").and_then(|length| length.parse::<u64>().ok());
        let length =
            length.ok_or_else(|| error_response(411, "the request needs a Content-Length"))?;
        if length > MAX_BODY_BYTES {
            return Err(error_response(
                413,
                format!("a request may have {} MiB", MAX_BODY_BYTES >> 20),
            ));
        }
        let mut body = Vec::new();
        let read = self.reader.by_ref().take(length).read_to_end(&mut body);
        if read.map_err(|error| error_response(400, error))? < length as usize {
            return Err(error_response(400, "the body is shorter than its Content-Length"));
        }
        Ok(body)
    }

    /// Sends the response, and closes the connection.
    pub(super) fn respond(self, (status, content_type, body): Response) -> io::Result<()> {
        let mut socket = *self.reader.get_ref();
        let head = response_head(status, content_type, &format!("Content-Length: {}", body.len()));
        let response = if self.is_head_request { head } else { head + &body };
        socket.write_all(response.as_bytes())?;
        socket.shutdown(Shutdown::Write)?;
        // Closing with unread data would reset the connection, and the client could miss the response.
        io::copy(&mut self.reader.take(4 * MAX_BODY_BYTES), &mut io::sink()).map(drop)
    }
}

/// Returns the status line and the headers of a response. `framing` is the header that delimits its body.
pub(super) fn response_head(status: u16, content_type: &str, framing: &str) -> String {
    let reason = match status {
        200 => "OK",
        403 => "Forbidden",
        404 => "Not Found",
        411 => "Length Required",
        413 => "Content Too Large",
        _ => "Bad Request",
    };
    format!(
        "HTTP/1.1 {status} {reason}\r\nContent-Type: {content_type}; charset=utf-8\r\n{framing}\r\n\
         Connection: close\r\n\r\n"
    )
}
