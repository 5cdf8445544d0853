//! Selects the suite at compile time, because compiling the thorough one takes longer than building
//! and running the quick one.

fn main() {
    let switches = ["THOROUGH", "DEEP"];
    for switch in switches {
        println!("cargo::rerun-if-env-changed={switch}");
    }
    println!("cargo::rustc-check-cfg=cfg(thorough)");
    if switches.iter().any(|switch| std::env::var_os(switch).is_some()) {
        println!("cargo::rustc-cfg=thorough");
    }
}
