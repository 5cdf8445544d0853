//! Selects the test suite, here and in `tests/`. That happens at compile time, so that the quick suite
//! can leave modules out and report slow tests as ignored.

fn main() {
    let switches = ["THOROUGH", "DEEP"];
    for switch in switches {
        println!("cargo::rerun-if-env-changed={switch}");
    }
    println!("cargo::rustc-check-cfg=cfg(thorough)");
    if switches.iter().any(|switch| std::env::var_os(switch).is_some_and(|value| value != "0")) {
        println!("cargo::rustc-cfg=thorough");
    }
}
