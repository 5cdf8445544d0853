//! Runs a part of a test in a child process, to see what it prints or to limit its resources.

use std::process::{Command, Stdio};

use crate::deadline::TimedChild;

/// Runs the current test again in a child process, which does only `work` and gets `None`. Returns
/// the child's exit code and output. Its address space is limited to 4 GB, where a shell can do that.
pub fn in_child(variables: &[(&str, &str)], work: impl FnOnce()) -> Option<(Option<i32>, String)> {
    in_limited_child("-v 4000000", variables, work)
}

/// Like [`in_child`], with `limit` as the arguments of `ulimit`.
pub fn in_limited_child(
    limit: &str,
    variables: &[(&str, &str)],
    work: impl FnOnce(),
) -> Option<(Option<i32>, String)> {
    const MARK: &str = "SPLITBRAIN_TEST_CHILD";
    if std::env::var_os(MARK).is_some() {
        work();
        return None;
    }
    let program = std::env::current_exe().unwrap();
    let mut child = Command::new(&program);
    if cfg!(target_os = "linux") {
        child = Command::new("sh");
        child.args(["-c", &format!(r#"ulimit {limit}; exec "$0" "$@""#)]).arg(program);
    }
    child
        .args(["--include-ignored", "--exact", std::thread::current().name().unwrap()])
        .env(MARK, "1");
    // The printed commands of a child are run in the default shell, even if Git Bash has started the test.
    child.env_remove("MSYSTEM").env_remove("SPLITBRAIN_FOUND").env_remove("RUST_BACKTRACE");
    child.env_remove("NEXTEST");
    child.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = child.envs(variables.iter().copied()).spawn().unwrap().output_in_time().unwrap();
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    Some((output.status.code(), printed))
}
