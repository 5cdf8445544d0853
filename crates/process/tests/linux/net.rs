//! Sockets and readiness.

#[test]
fn sockets_behave_as_on_linux() {
    crate::compare("sockets");
}
