//! The released items of `splitbrain-hosts`.

use test_support::released;

released! {
    mod splitbrain_hosts: Hosts connect;
        impl[] Hosts: processes;
}
