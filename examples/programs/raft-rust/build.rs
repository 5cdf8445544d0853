//! Makes the `main` function of the published `raft-node` binary callable. Cargo cannot link to a
//! binary, so this compiles its source as a module, with one public function appended.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

use serde_json::Value;

fn find<'a>(list: &'a Value, name: &str) -> &'a Value {
    let found = list.as_array().unwrap().iter().find(|it| it["name"] == name);
    found.unwrap_or_else(|| panic!("`cargo metadata` does not list `{name}`"))
}

fn main() {
    println!("cargo::rerun-if-changed=Cargo.toml");
    let output = Command::new(env::var_os("CARGO").unwrap())
        .args(["metadata", "--format-version=1", "--locked", "--filter-platform"])
        .arg(env::var_os("TARGET").unwrap())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: Value = serde_json::from_slice(&output.stdout).unwrap();
    let binary = find(&find(&metadata["packages"], "raft-rust")["targets"], "raft-node");
    let source = fs::read_to_string(binary["src_path"].as_str().unwrap()).unwrap();
    let module = format!("mod raft_node {{\n{source}\npub fn start() {{ main() }}\n}}\n");
    let folder = PathBuf::from(env::var_os("OUT_DIR").unwrap());
    fs::write(folder.join("raft_node.rs"), format!("#[allow(clippy::all)]\n{module}")).unwrap();
}
