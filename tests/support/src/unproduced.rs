//! Fails a test program in which a test has not produced all of its recorded messages.
//!
//! The test harness has no hook for the end of a test, and a panic in a thread-local destructor
//! would abort the other tests. So the check runs at exit, after the harness has printed its results.

use std::collections::BTreeMap;
use std::ffi::c_int;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Mutex, OnceLock};
use std::{process, thread};

// SAFETY: These are the signatures of the C library, and neither function has a precondition.
#[expect(unsafe_code, reason = "the standard library cannot run code at exit")]
unsafe extern "C" {
    safe fn atexit(callback: extern "C" fn()) -> c_int;
    safe fn _exit(code: c_int) -> !;
}

/// The exit code of a program with a failed test.
const FAILED: c_int = 101;

/// An error message for each test that has messages left.
static ERRORS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
/// The process that has registered `report`.
static OWNER: OnceLock<u32> = OnceLock::new();

/// Records that the current test has `left` more messages in `file`.
pub fn set(file: &Path, left: usize) {
    OWNER.get_or_init(|| {
        assert_eq!(atexit(report), 0, "the check is registered");
        process::id()
    });

    let test = thread::current().name().expect("a test's thread").to_string();
    let mut errors = ERRORS.lock().expect("no panic");
    if left == 0 {
        errors.remove(&test);
    } else {
        let file = file.display();
        let error = format!("`{test}` did not produce the last {left} of its messages in {file}");
        errors.insert(test, error);
    }
}

extern "C" fn report() {
    // A forked process inherits this callback, and perhaps a locked mutex.
    let Ok(errors) = ERRORS.try_lock() else { return };
    if errors.is_empty() || OWNER.get() != Some(&process::id()) {
        return;
    }

    for error in errors.values() {
        let _ = writeln!(io::stderr(), "error: {error}");
    }
    let advice = "if such a test passed and the change is intended, rerun it with GOLDENS=write";
    let _ = writeln!(io::stderr(), "{advice}");
    _exit(FAILED);
}
