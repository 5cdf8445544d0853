//! The released items of `splitbrain-hosts`.

include!("macro.rs");

released! {
    mod splitbrain_hosts: Hosts connect;
        impl[] Hosts: processes;
}
