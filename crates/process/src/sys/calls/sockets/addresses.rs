//! Converts between addresses and the bytes of a `sockaddr`.

use std::mem::offset_of;

use libc::*;

use super::{Pointer, write_truncated};
use crate::kernel::addresses::{Address, UnixName};
use crate::kernel::fs::encoding;
use crate::kernel::sockets::field;
use crate::kernel::{Result, errno};

pub(super) fn read_address(ptr: Pointer, length: socklen_t) -> Result<Address> {
    if length as usize > size_of::<sockaddr_storage>() {
        return errno(EINVAL);
    }
    let bytes: &[u8] = &ptr.read_array(length as usize)?;
    let port = field(bytes, offset_of!(sockaddr_in, sin_port)).map(u16::from_be_bytes);
    Ok(match sa_family_t::from_ne_bytes(field(bytes, 0)?).into() {
        AF_INET if bytes.len() >= size_of::<sockaddr_in>() => {
            let ip: [u8; 4] = field(bytes, offset_of!(sockaddr_in, sin_addr))?;
            Address::Ip((ip, port?).into())
        }
        AF_INET6 => {
            let ip: [u8; 16] = field(bytes, offset_of!(sockaddr_in6, sin6_addr))?;
            Address::Ip((ip, port?).into())
        }
        AF_UNIX if bytes.len() <= size_of::<sockaddr_un>() => {
            Address::Unix(unix_name(&bytes[offset_of!(sockaddr_un, sun_path)..])?)
        }
        AF_INET | AF_UNIX => return errno(EINVAL),
        AF_NETLINK => Address::Netlink {
            port: u32::from_ne_bytes(field(bytes, offset_of!(sockaddr_nl, nl_pid))?),
            groups: u32::from_ne_bytes(field(bytes, offset_of!(sockaddr_nl, nl_groups))?),
        },
        AF_UNSPEC => {
            let ip = field::<4>(bytes, offset_of!(sockaddr_in, sin_addr));
            Address::Unspecified(ip.ok().zip(port.ok()).map(Into::into))
        }
        _ => return errno(EAFNOSUPPORT),
    })
}

fn unix_name(bytes: &[u8]) -> Result<UnixName> {
    match bytes {
        [] => Ok(UnixName::Unnamed),
        [0, name @ ..] => Ok(UnixName::Abstract(name.to_vec())),
        _ => {
            let path = bytes.iter().copied().take_while(|byte| *byte != 0).collect();
            Ok(UnixName::Path(encoding::decode(path)))
        }
    }
}

pub(super) fn write_address(address: Option<Address>, to: Pointer, size: Pointer) -> Result<()> {
    if to.is_null() {
        return Ok(());
    }
    write_truncated(&address.as_ref().map(Address::encode).unwrap_or_default(), to, size)
}
