//! The part of HTTP/1.1 that the page needs: one request per connection, with limits on its size.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

/// The most bytes of a request line with its headers. Browsers send the cookies of all local ports.
const MAX_HEAD_BYTES: u64 = 1 << 18;
/// The most bytes of a body: a file of many thousand steps.
const MAX_BODY_BYTES: u64 = 1 << 24;
/// How long a client may stay silent, or refuse to read.
const TIMEOUT: Duration = Duration::from_secs(5);

/// A response: its status, its media type and its body.
pub(super) type Response = (u16, &'static str, String);

/// A request without its body.
pub(super) struct Head {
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
pub(super) struct Connection<'a>(BufReader<&'a TcpStream>);

fn error_response(status: u16, message: impl ToString) -> Response {
    (status, "text/plain", message.to_string())
}

impl Connection<'_> {
    pub(super) fn new(socket: &TcpStream) -> io::Result<Connection<'_>> {
        socket.set_read_timeout(Some(TIMEOUT))?;
        socket.set_write_timeout(Some(TIMEOUT))?;
        socket.set_nodelay(true)?;
        Ok(Connection(BufReader::new(socket)))
    }

    /// Waits for a request. Browsers open spare connections on which none comes.
    pub(super) fn has_request(&mut self) -> bool {
        self.0.fill_buf().is_ok_and(|bytes| !bytes.is_empty())
    }

    /// Reads the request line and the headers.
    pub(super) fn head(&mut self) -> Result<Head, Response> {
        let mut bytes = Vec::new();
        let mut limited = self.0.by_ref().take(MAX_HEAD_BYTES);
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
        Ok(Head {
            method: request.method.unwrap_or_default().to_string(),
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
        let read = self.0.by_ref().take(length).read_to_end(&mut body);
        read.map(|_| body).map_err(|error| error_response(400, error))
    }

    /// Sends the response, and closes the connection.
    pub(super) fn respond(self, (status, content_type, body): Response) -> io::Result<()> {
        let mut socket = *self.0.get_ref();
        let head = response_head(status, content_type, &format!("Content-Length: {}", body.len()));
        socket.write_all((head + &body).as_bytes())?;
        socket.shutdown(Shutdown::Write)?;
        // Closing with unread data would reset the connection, and the client could miss the response.
        io::copy(&mut self.0.take(4 * MAX_BODY_BYTES), &mut io::sink()).map(drop)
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
