//! Renders payloads and lost writes for traces.

/// The number of characters of a payload that a trace shows.
const WIDTH: usize = 100;

/// Renders text in quotes, and anything else in hexadecimal.
pub(crate) fn raw(bytes: &[u8]) -> String {
    let is_text = |text: &&str| text.chars().all(|it| !it.is_control() || it.is_whitespace());
    let (rendered, is_complete) = match str::from_utf8(bytes).ok().filter(is_text) {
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
    http1(bytes).unwrap_or_else(|| raw(bytes))
}

/// Renders an HTTP/1 message as its method and path, or its status, followed by its body.
fn http1(bytes: &[u8]) -> Option<String> {
    let end = bytes.windows(4).position(|window| window == b"\r\n\r\n")?;
    let line = str::from_utf8(&bytes[..end]).ok()?.lines().next()?;
    let start = ["HTTP/1.1", "HTTP/1.0"].into_iter().find_map(|version| {
        line.strip_prefix(version).or_else(|| line.strip_suffix(version)).map(str::trim)
    })?;
    Some(match &bytes[end + 4..] {
        [] => start.to_string(),
        body => format!("{start} {}", raw(body)),
    })
}

/// Describes what a power failure does to the unsynced changes to `target`. If it loses none, the
/// text is empty.
pub(crate) fn loss(target: &str, (lost, unsynced): (usize, usize), is_torn: bool) -> String {
    let amount = match (lost, unsynced) {
        (0, _) => return String::new(),
        (_, 1) => "the unsynced change".to_string(),
        _ => format!("the last {lost} of {unsynced} unsynced changes"),
    };
    format!("to lose {amount} to {target}{}", if is_torn { ", with a torn write" } else { "" })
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
