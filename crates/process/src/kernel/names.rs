//! The C names of constants, for messages about what is unsupported.

use std::fmt::LowerHex;

/// Lists constants of libc with their names.
macro_rules! names {
    ($($name:ident),* $(,)?) => { &[$((libc::$name, stringify!($name))),*] };
}
pub(crate) use names;

#[rustfmt::skip]
pub(crate) const IOCTL_REQUESTS: &[(libc::c_ulong, &str)] = names![
    FIOASYNC, FIONCLEX, FIOQSIZE, FICLONERANGE, FS_IOC_GETFLAGS, FS_IOC_SETFLAGS, FS_IOC_GETVERSION,
    BLKSSZGET, BLKPBSZGET, BLKIOMIN, BLKIOOPT, TCSETS, TCSETSW, TCSETSF, TCFLSH, TCSBRK, TCXONC,
    TIOCSCTTY, TIOCNOTTY, TIOCSPGRP, TIOCGSID, TIOCSTI, TIOCSWINSZ, TIOCOUTQ, TIOCGPTN, TIOCSPTLCK,
    SIOCGIFCONF, SIOCGIFNAME, SIOCGIFINDEX, SIOCGIFFLAGS, SIOCSIFFLAGS, SIOCGIFADDR, SIOCSIFADDR,
    SIOCGIFNETMASK, SIOCGIFBRDADDR, SIOCGIFHWADDR, SIOCGIFMTU, SIOCSIFMTU, SIOCETHTOOL, SIOCGARP,
    SIOCADDRT, SIOCDELRT, SIOCOUTQNSD, TUNSETIFF,
];

/// Returns the name of `value` in backticks, or else its number.
pub(crate) fn name_of<T: PartialEq + LowerHex>(value: T, names: &[(T, &str)]) -> String {
    let name = names.iter().find(|(known, _)| *known == value);
    name.map_or_else(|| format!("{value:#x}"), |(_, name)| format!("`{name}`"))
}

/// Returns the names of the bits in `flags`.
pub(crate) fn flag_names(flags: i32, names: &[(i32, &str)]) -> String {
    let bits = (0..i32::BITS).map(|index| 1 << index).filter(|bit| flags & bit != 0);
    Vec::from_iter(bits.map(|bit| name_of(bit, names))).join(" | ")
}
