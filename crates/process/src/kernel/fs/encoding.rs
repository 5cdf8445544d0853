//! Names are bytes to a program, and strings to the kernel. A byte that is not part of valid UTF-8
//! becomes one of the last characters of Unicode, and so does each byte of such a character.

/// The character for the byte 0. Only those for the bytes above ASCII are used.
const ESCAPES: u32 = 0x10_ff00;

fn escape(byte: &u8) -> char {
    char::from_u32(ESCAPES + u32::from(*byte)).expect("a character of the last plane")
}

fn unescape(letter: char) -> Option<u8> {
    Some(u32::from(letter).checked_sub(ESCAPES)? as u8).filter(|byte| !byte.is_ascii())
}

pub(crate) fn decode(bytes: Vec<u8>) -> String {
    if bytes.is_ascii() {
        return String::from_utf8(bytes).expect("ASCII");
    }
    let mut name = String::new();
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            match unescape(letter) {
                Some(_) => name.extend(letter.to_string().as_bytes().iter().map(escape)),
                None => name.push(letter),
            }
        }
        name.extend(chunk.invalid().iter().map(escape));
    }
    name
}

pub(crate) fn encode(name: &str) -> Vec<u8> {
    if name.is_ascii() {
        return name.into();
    }
    let bytes = |letter| unescape(letter).map_or_else(|| letter.to_string().into(), |it| vec![it]);
    name.chars().flat_map(bytes).collect()
}
