//! Where a node's code may be, and how it is started.

use std::fs;
use std::process::Command;

use test_support::deadline::TimedCommand;

use splitbrain::Verdict;
use splitbrain::engine::NoObserver;
use splitbrain_maelstrom::{COUNTEREXAMPLE, Error, NodeOptions, Property, replay};
use tempfile::tempdir;

use crate::{ONE_ECHO, assert_holds, assert_violates, shell_node, test, try_test, write};

const PYTHON_NODE: &str = include_str!("../mistakes.py");

#[test]
fn a_node_loads_code_from_above_its_folder() {
    for (bin, relative, shared) in [
        ("bin/main", "../lib", "lib"),
        ("echo/main", "../common", "common"),
        ("challenges/echo/main", "../../common", "common"),
    ] {
        let root = tempdir().unwrap();
        let module = write(&root, &format!("{shared}/wire.py"), PYTHON_NODE);
        let main = format!(
            "#!/usr/bin/env python3\nimport os, sys\n\
             sys.path.append(os.path.abspath('{relative}'))\nimport wire"
        );
        let bin = write(&root, bin, &main);
        let folder = module.trim_end_matches("/wire.py");
        for readable in [root.path().to_str().unwrap(), folder] {
            assert_holds(&test(&bin, &format!("{ONE_ECHO} none --readable {readable}")));
        }
        match test(&bin, &format!("{ONE_ECHO} none")).result {
            Verdict::Inconclusive { why, .. } => assert!(why.contains(folder)),
            result => assert!(result.holds() && shared == "lib"),
        }
    }
}

#[test]
fn a_counterexample_keeps_its_kernel_model() {
    let root = tempdir().unwrap();
    write(&root, "lib/helper", "");
    let bin = write(&root, "bin/main", &shell_node("[ -e ../lib/helper ] && exit 3"));
    let file = test(&bin, ONE_ECHO).save(root.path()).unwrap().join(COUNTEREXAMPLE);
    let node = NodeOptions::parse(&["--bin", &bin]).unwrap();
    assert_violates(&replay(&file, &node, &mut NoObserver).unwrap(), Property::NoCrash);
    fs::write(&file, fs::read_to_string(&file).unwrap().replace(r#""kernel": "v7","#, "")).unwrap();
    assert_holds(&replay(&file, &node, &mut NoObserver).unwrap());
}

#[test]
fn a_file_that_says_v3_replays_on_the_kernel_that_reproduces_it() {
    let root = tempdir().unwrap();
    let crashes = write(&root, "crashes", &shell_node("exit 3"));
    let file = test(&crashes, ONE_ECHO).save(root.path()).unwrap().join(COUNTEREXAMPLE);
    let text = fs::read_to_string(&file).unwrap();
    // Only from V4 on does the limit apply to `dup2`.
    let is_v3 = "bash -c 'ulimit -n 5; exec 9>&2'";
    for (operator, kernel, holds) in
        [("&&", "v3", false), ("||", "v3", false), ("&&", "v4", true), ("||", "v4", false)]
    {
        let bin = write(
            &root,
            &format!("main-{kernel}{operator}"),
            &shell_node(&format!("{is_v3} {operator} exit 3")),
        );
        fs::write(&file, text.replace("v7", kernel)).unwrap();
        let node = NodeOptions::parse(&["--bin", &bin]).unwrap();
        let report = replay(&file, &node, &mut NoObserver).unwrap();
        if holds {
            assert_holds(&report);
        } else {
            assert_violates(&report, Property::NoCrash);
        }
    }
}

#[test]
fn editable_installs_are_followed() {
    let [root, sources] = [(); 2].map(|()| tempdir().unwrap());
    write(&sources, "listed/first.py", "");
    write(&sources, "hooked/wire.py", PYTHON_NODE);
    let install = r#"python3 -m venv --without-pip env; cd env/lib/*/site-packages
        printf '%s\n' "$0/listed" 'import __editable___wire_finder' >wire.pth
        echo "import sys; sys.path.append('$0/hooked')" >__editable___wire_finder.py"#;
    let status = Command::new("sh")
        .args(["-ec", install])
        .arg(sources.path())
        .current_dir(&root)
        .status_in_time();
    assert!(status.unwrap().success());
    let main = format!("#!{}/env/bin/python\nimport first, wire", root.path().display());
    assert_holds(&test(&write(&root, "main", &main), &format!("{ONE_ECHO} none")));
}

#[test]
fn a_launcher_needs_no_first_line() {
    let root = tempdir().unwrap();
    write(&root, "node", &shell_node(r#"[ "$1" = argument ] || exit 1"#));
    for text in [r#"sh "$(dirname "$0")/node" "$@""#, "\n#!/bin/bash\nexec ./node $1"] {
        assert_holds(&test(&write(&root, "start", text), &format!("{ONE_ECHO} argument")));
    }
    let python = test(&write(&root, "start", "print(1)"), ONE_ECHO);
    assert!(!python.result.holds() && python.notes.concat().contains("#!"));
    let foreign = try_test(&write(&root, "start", "MZ\0\0"), ONE_ECHO);
    assert!(matches!(foreign, Err(Error::Executable(_))));
}

#[test]
fn a_lookup_of_the_package_above_excuses_no_crash() {
    let root = tempdir().unwrap();
    write(&root, "package.json", "{}");
    let bin = write(&root, "echo/main", &shell_node("[ -e ../package.json ]; exit 1"));
    assert_violates(&test(&bin, ONE_ECHO), Property::NoCrash);
}
