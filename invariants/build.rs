//! Records the optimisation level, so that a slow check can report an unoptimised build.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo::rustc-env=SPLITBRAIN_INVARIANTS_UNOPTIMISED=1");
    }
}
