//! Escaping for the SVG diagrams and the HTML reports.

/// Escapes `text` for an element or a double-quoted attribute of HTML or XML. It replaces the characters
/// that XML forbids (section 2.2).
pub fn escape_markup(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\t' | '\n' | '\r' | ' '..='\u{d7ff}' | '\u{e000}'..='\u{fffd}' => safe.push(character),
            '\u{10000}'.. => safe.push(character),
            _ => safe.push('\u{fffd}'),
        }
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::escape_markup;

    #[test]
    fn any_text_is_escaped_to_valid_xml() {
        for (text, expected) in [
            ("Map { <a & \"b\"> }", "Map { &lt;a &amp; &quot;b&quot;&gt; }"),
            ("nul \u{0} bell \u{7} end", "nul \u{fffd} bell \u{fffd} end"),
            ("→ \u{1F600} \u{ffff}", "→ \u{1F600} \u{fffd}"),
        ] {
            assert_eq!(escape_markup(text), expected);
        }
    }
}
