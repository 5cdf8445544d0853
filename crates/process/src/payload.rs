//! Renders payloads for traces.

/// The number of characters of a payload that a trace shows.
pub(crate) const WIDTH: usize = 100;

pub(crate) fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_text = |text: &&str| text.chars().all(|ch| !ch.is_control() || ch.is_whitespace());
    str::from_utf8(bytes).ok().filter(is_text)
}

/// Renders text in quotes, and anything else in hexadecimal. Saved HTTP/2 segments contain this
/// text, so it must not change.
pub(crate) fn raw(bytes: &[u8]) -> String {
    let (rendered, is_complete) = match as_text(bytes) {
        Some(text) => {
            let start: String = text.chars().take(WIDTH).collect();
            (format!("{start:?}"), start.len() == text.len())
        }
        None => {
            let digits = bytes.iter().take(WIDTH / 4).map(|byte| format!("{byte:02x}"));
            (format!("0x{}", digits.collect::<String>()), bytes.len() <= WIDTH / 4)
        }
    };
    if is_complete { rendered } else { format!("{rendered}… of {} bytes", bytes.len()) }
}

/// Renders a part of a TCP stream.
pub(crate) fn stream(bytes: &[u8]) -> String {
    match split_http1(bytes) {
        Some((start, [])) => start.to_string(),
        Some((start, body)) => format!("{start} {}", raw(body)),
        None => raw(bytes),
    }
}

/// Splits an HTTP/1 message into its method and path, or its status, and its body.
pub(crate) fn split_http1(bytes: &[u8]) -> Option<(&str, &[u8])> {
    let end = bytes.windows(4).position(|window| window == b"\r\n\r\n")?;
    let line = str::from_utf8(&bytes[..end]).ok()?.lines().next()?;
    let start = ["HTTP/1.1", "HTTP/1.0"].into_iter().find_map(|version| {
        line.strip_prefix(version).or_else(|| line.strip_suffix(version)).map(str::trim)
    })?;
    Some((start, &bytes[end + 4..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn payloads_are_rendered_by_kind() {
        let long = format!("0x{}… of 40 bytes", "ff".repeat(25));
        for (bytes, expected) in [
            (&b"POST /buy HTTP/1.1\r\nhost: shop\r\n\r\n7"[..], r#"POST /buy "7""#),
            (b"HTTP/1.1 404 Not Found\r\n\r\n", "404 Not Found"),
            (b"+OK\r\n", r#""+OK\r\n""#),
            (b"\x00\x01", "0x0001"),
            (&[0xff; 40], &long),
        ] {
            assert_eq!(stream(bytes), expected);
        }
    }
}
