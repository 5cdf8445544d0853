//! The files of `/etc`, `/proc` and `/sys` that runtimes need. They describe the simulated machine.

use std::collections::BTreeMap;

use splitbrain::NodeId;

use crate::kernel::Kernel;
use crate::kernel::regions::STACK;
use crate::packet::address;

impl Kernel {
    pub(in crate::kernel) fn generated_files(&self) -> BTreeMap<&'static str, String> {
        let mut hosts = "127.0.0.1 localhost\n".to_string();
        for (index, name) in self.names.iter().enumerate() {
            hosts += &format!("{} {name}\n", address(NodeId::at(index)));
        }
        // glibc finds the stack of the first thread here.
        let maps = format!("{:x}-{:x} rw-p 00000000 00:00 0 [stack]\n", STACK.start, STACK.end);
        BTreeMap::from([
            ("/etc/group", "user:x:1000:\n".into()),
            ("/etc/host.conf", String::new()),
            ("/etc/hostname", format!("{}\n", self.names[self.me.index()])),
            ("/etc/hosts", hosts),
            ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n".into()),
            ("/etc/passwd", "user:x:1000:1000::/:/bin/sh\n".into()),
            ("/etc/resolv.conf", String::new()),
            ("/etc/timezone", "UTC\n".into()),
            ("/proc/self/maps", maps),
            ("/sys/devices/system/cpu/online", "0-1\n".into()),
            ("/sys/devices/system/cpu/possible", "0-1\n".into()),
        ])
    }
}
