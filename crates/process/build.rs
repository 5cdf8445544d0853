//! Sets `cfg(supported)` on the targets where nodes can run.

fn main() {
    let target = |key| std::env::var(format!("CARGO_CFG_TARGET_{key}")).unwrap_or_default();
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(supported)");
    if ["OS", "ARCH", "ENV", "POINTER_WIDTH"].map(target) == ["linux", "x86_64", "gnu", "64"]
        && !target("FEATURE").contains("crt-static")
    {
        println!("cargo::rustc-cfg=supported");
    }
}
