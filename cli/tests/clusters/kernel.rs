//! A service that relies on the details of Linux passes.

use std::fs;
use std::process::Command;

use splitbrain_cli::inside::exit;
use test_support::deadline::TimedCommand;

use crate::Project;

#[test]
fn a_service_that_is_correct_on_linux_holds_with_its_file_systems() {
    let project = Project::new(&[
        (r#"["kill"]"#, "[\"power-failure\"]\nfile_system = \"linux\""),
        (r#"duration = "1s""#, r#"duration = "5s""#),
        (r#"recovery = "2s""#, r#"recovery = "5s""#),
    ]);
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clusters/kernel.c");
    assert!(
        Command::new("cc")
            .args([source, "-o"])
            .arg(project.path("register"))
            .status_in_time()
            .unwrap()
            .success()
    );
    fs::write(project.path("seeded"), "none").unwrap();
    project.expect(exit::HOLDS, "run cluster.toml --runs 8 --threads 1 --sampler timed");

    project.edit("cluster.toml", "linux", "posix");
    let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    let output = command
        .args(["run", "cluster.toml", "--threads", "1", "--no-shrink"])
        .current_dir(&project.0)
        .output_in_time()
        .unwrap();
    let text = Vec::from_iter(str::from_utf8(&output.stdout).unwrap().split_whitespace()).join(" ");
    assert_eq!(output.status.code(), Some(exit::VIOLATED.into()), "{text}");
    assert!(text.contains("btrfs cannot produce; to rule it out, set `file_system`"), "{text}");
}

#[test]
fn a_script_finds_the_programs_in_the_callers_path_with_their_data() {
    let project = Project::new(&[("./register serve", "sh start serve")]);
    fs::write(project.path("start"), "set -e; timeout 5 outer; ./register \"$@\"").unwrap();
    let installed = tempfile::tempdir().unwrap();
    let setup = r#"mkdir -p a/bin b/lib/tool/bin b/share unused; echo true >b/share/data
        printf '#!/bin/sh\n. "${0%%/*}/settings"; $tool' >a/bin/outer
        echo 'tool=${TOOL:-inner}' >a/bin/settings
        printf '#!/bin/sh\n%s' 'case $PATH in *unused*) exit 1; esac
            grep true "${0%/lib/*}/share/data"' >b/lib/tool/bin/inner
        chmod +x a/bin/outer b/lib/tool/bin/inner"#;
    assert!(
        Command::new("sh")
            .args(["-ec", setup])
            .current_dir(&installed)
            .status_in_time()
            .unwrap()
            .success()
    );
    let folders = ["unused", "a/bin", "/usr/bin", "/bin", "b/lib/tool/bin"];
    let path = std::env::join_paths(folders.map(|folder| installed.path().join(folder))).unwrap();
    let output =
        project.command("run cluster.toml --logs").env("PATH", path).output_in_time().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn a_run_sees_nothing_that_an_earlier_one_has_left_in_its_process() {
    let nodes = "[[nodes]]\nnames = ['a', 'b', 'c', 'd']\ncommand = './leftovers'\n\
                 [simulation]\nsnapshots = 1\n[[clients]]";
    let project = Project::new(&[("[[clients]]", nodes), (r#"["kill"]"#, r#"["pause"]"#)]);
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clusters/leftovers.c");
    let compiled =
        Command::new("cc").args([source, "-o"]).arg(project.path("leftovers")).status_in_time();
    assert!(compiled.unwrap().success());
    project.run(exit::HOLDS);
}

#[test]
fn a_certificate_from_the_future_suggests_a_start_date() {
    let node = r#"command = "sh start"
        files.start = """touch new
        test $(date +%F)/$(date -r new +%F) = 2030-01-31/2030-01-31 && exec ./register serve n1
        echo certificate is not yet valid >&2; exit 1""""#;
    let project = |date: &str| {
        let table = format!("[simulation]\n{date}\n[checks]");
        Project::new(&[(r#"command = "./register serve {address}""#, node), ("[checks]", &table)])
    };
    let report = project("").run(exit::VIOLATED).to_string();
    assert!(report.contains("set `start_date` in [simulation]"), "{report}");
    for date in ["2030-01-31", "'2030-01-31T12:00:00Z'"] {
        project(&format!("start_date = {date}")).run(exit::HOLDS);
    }
    for date in
        ["2030", "'now'", "'2030-02-30'", "1969-12-31", "2200-01-01", "2030-01-31T12:00:00+02:00"]
    {
        project(&format!("start_date = {date}")).run(exit::ERROR);
    }
}

#[test]
fn localhost_has_an_address_of_each_family() {
    let script = "import socket as s
assert [it[4][0] for it in s.getaddrinfo('localhost', 1, 0, s.SOCK_STREAM)] == ['::1', '127.0.0.1']
server = s.create_server(('::1', 7001), family=s.AF_INET6)
s.create_connection(('localhost', 7001))
assert s.getaddrinfo('localhost', 1, s.AF_INET)[0][4][0] == '127.0.0.1'
assert s.getaddrinfo('localhost', 1, s.AF_INET6)[0][4][0] == '::1'";
    let node = format!("[[nodes]]\nprepare = ['python3', '-Sc', {script:?}]");
    Project::new(&[("[[nodes]]", &node)])
        .expect(exit::HOLDS, "run cluster.toml --runs 1 --preset calm");
}
