//! A log whose events cannot all be read is refused: the rest of it may hold although it does not.

use splitbrain_histories::MAX_DEPTH;
use splitbrain_histories::objects::Options;
use splitbrain_histories::record::Records;

use super::{checked, verdict};

const WRITE: &str = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n";
const STALE_READ: &str = "1\t:invoke\t:read\tnil\n1\t:ok\t:read\t2\n";

#[track_caller]
fn assert_refused(text: &str, line: usize, cause: &str) {
    let Err(error) = Records::read(text) else { panic!("it is accepted: {text:?}") };
    assert!(error.message().contains(cause), "{text:?}: {error}");
    assert_eq!(error.position().map(|position| position.line), Some(line), "{text:?}");
}

fn utf_16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn utf_16_after_utf_8_is_refused() {
    let appended = String::from_utf8(utf_16(STALE_READ)).expect("it is ASCII");
    assert_refused(&format!("{WRITE}{appended}"), 3, "encoding");
    assert_refused(&format!("{WRITE}{appended}\n{WRITE}"), 3, "encoding");
}

#[test]
fn another_encoding_after_utf_16_is_refused() {
    let big_endian = STALE_READ.encode_utf16().flat_map(u16::to_be_bytes).collect();
    for bytes in [STALE_READ.as_bytes().to_vec(), big_endian] {
        let units = bytes.chunks(2).map(|pair| u16::from_le_bytes([pair[0], pair[1]]));
        let appended = String::from_utf16(&Vec::from_iter(units)).expect("it has no surrogate");
        for last in ["", "2 :invoke :read nil", "2 :info :write \"a\""] {
            for later in ["", "\n", "INFO jepsen.util - 2 :invoke :read nil\n"] {
                assert_refused(&format!("{WRITE}{last}{appended}{later}"), 3, "encoding");
            }
        }
    }
}

#[test]
fn a_last_line_that_is_cut_off_is_refused() {
    assert_refused(&format!("{WRITE}1 :invoke :read nil\n1 :o"), 4, "cut off");
}

#[test]
fn two_events_in_one_line_are_refused() {
    for first in [
        "1 :invoke :read nil",
        "1 :invoke :read",
        "2 :ok :write \"a\"",
        "2 :fail :cas [1 2] no leader",
        "2 :info :write 3 :timeout",
        ":nemesis :info :start nil",
    ] {
        for second in
            ["1\t:ok\t:read\t2", "INFO  jepsen.util - 1 :ok :read 2", "a :ok :read 2", "1 :ok r 2"]
        {
            assert_refused(&format!("{WRITE}{first}{second}\n"), 3, "two events");
        }
    }
}

#[test]
fn an_invocation_has_no_error() {
    assert_refused(&format!("{WRITE}1 :invoke :write nilINFO done\n"), 3, "after the value");
}

#[test]
fn intact_logs_are_accepted() {
    for rest in [
        "Everything looks good! ヽ(‘ー`)ノ\n",
        "done\r",
        "情報: 2 :invoke :write 2\n完了しました。上\n2 :info :write 2 時間切れ",
        "done\n \x1b[0m",
        "2 :invoke :write \"東\"",
        "2 :invoke :write \"1 :ok :read 2\"\n",
        "2 :invoke :write [1 :ok :read 2]\n",
        "2 :invoke :write 2\n2 :info :write 2 :fail\n",
        "2 :invoke :write 2\n2 :info :write 2 expected :ok from 東\n",
    ] {
        let text = format!("{WRITE}{}{rest}", STALE_READ.replace('2', "1"));
        assert_eq!(verdict(&checked(&text, &Options::default())), "holds", "{rest:?}");
    }
}

#[test]
fn json_at_the_depth_limit_is_not_said_to_exceed_it() {
    let value = "[".repeat(MAX_DEPTH - 1) + &"]".repeat(MAX_DEPTH - 1);
    let event = format!(r#"{{"process": 0, "type": "invoke", "f": "w", "value": {value}}}"#);
    assert_refused(&event, 1, "reaches the limit of 128 levels");
}
