//! A command finds what it needs, or says what is wrong.

use splitbrain_process::executable::{Command, ResolveError};
use tempfile::tempdir;

use super::{on_linux, stdout, write_script};

#[test]
fn a_wrapper_script_starts_python_which_imports_a_sibling_and_resolves_a_host() {
    let folder = tempdir().unwrap();
    for (name, text) in [
        ("start", "#!/bin/sh\ncd \"$(dirname \"$0\")\"\nexec ./main.py \"$@\"\n"),
        ("main.py", "#!/usr/bin/env python3\nimport sibling\n"),
        ("sibling.py", "import socket, sys\nprint(__file__, socket.gethostbyname(sys.argv[1]))"),
    ] {
        write_script(&folder.path().join(name), text);
    }
    let command = Command::new("./start").arg("a").folder(folder.path()).current_dir("/data");
    assert_eq!(stdout(command), ["/app/sibling.py 192.0.2.1"]);
}

#[test]
fn a_virtual_environment_works_inside_and_outside_of_the_folder() {
    let folder = tempdir().unwrap();
    let setup =
        "python3 -m venv --without-pip env; cd env/lib/*/site-packages; echo 'print(7)' >a.py";
    on_linux(folder.path(), setup);
    let command = Command::new(folder.path().join("env/bin/python").to_str().unwrap());
    for command in [command.clone(), command.folder(folder.path())] {
        assert_eq!(stdout(command.args(["-c", "import a"])), ["7"]);
    }
}

#[test]
fn a_command_that_cannot_start_is_refused() {
    use ResolveError::*;
    let folder = tempdir().unwrap();
    let setup = "touch plain; head -c 2000 /bin/sh >cut; chmod +x cut";
    on_linux(folder.path(), setup);
    let error = |command: Command| command.folder(folder.path()).resolve().unwrap_err();
    let script = |text| {
        write_script(&folder.path().join("script"), text);
        error(Command::new("./script"))
    };
    assert!(matches!(error(Command::new("no-such-program")), NotFound { .. }));
    assert!(matches!(error(Command::new("./missing")), NotFound { .. }));
    assert!(matches!(error(Command::new("./plain")), NotExecutable { .. }));
    assert!(matches!(error(Command::new("./cut")), UnknownFormat { .. }));
    assert!(matches!(error(Command::new("sh").readable("missing")), Unreadable { .. }));
    assert!(matches!(error(Command::new("sh").arg("\0")), InvalidText { .. }));
    assert!(matches!(script("print(1)"), UnknownFormat { .. }));
    for text in ["#!", "#!/bin/sh\r\n", "#!/usr/bin/env no-such-program", "#!./script"] {
        assert!(matches!(script(text), BadInterpreter { .. }), "{text:?}");
    }
}
