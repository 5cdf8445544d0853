//! Converts between addresses and the bytes of a `sockaddr`.

use std::mem::offset_of;
use std::net::SocketAddr;

use libc::*;

use super::{Pointer, write_truncated};
use crate::kernel::addresses::{Address, UnixName};
use crate::kernel::{Result, Stop, errno, unsupported};

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Result<[u8; N]> {
    bytes.get(offset..).and_then(<[u8]>::first_chunk).copied().ok_or(Stop::Errno(EINVAL))
}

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
        AF_UNSPEC => return unsupported("a socket address of the family `AF_UNSPEC`"),
        _ => return errno(EAFNOSUPPORT),
    })
}

fn unix_name(bytes: &[u8]) -> Result<UnixName> {
    match bytes {
        [] => Ok(UnixName::Unnamed),
        [0, name @ ..] => Ok(UnixName::Abstract(name.to_vec())),
        _ => {
            let path = bytes.iter().copied().take_while(|byte| *byte != 0).collect();
            String::from_utf8(path)
                .map(UnixName::Path)
                .or_else(|_| unsupported("a path that is not UTF-8"))
        }
    }
}

pub(in crate::sys) fn encode_address(address: &Address) -> Vec<u8> {
    let [ipv4, ipv6, unix] =
        [AF_INET, AF_INET6, AF_UNIX].map(|family| (family as sa_family_t).to_ne_bytes());
    match address {
        Address::Ip(SocketAddr::V4(address)) => {
            let padding = [0; 8];
            [&ipv4[..], &address.port().to_be_bytes(), &address.ip().octets(), &padding].concat()
        }
        Address::Ip(SocketAddr::V6(address)) => {
            let [flow, scope] = [address.flowinfo(), address.scope_id()].map(u32::to_ne_bytes);
            [&ipv6[..], &address.port().to_be_bytes(), &flow, &address.ip().octets(), &scope]
                .concat()
        }
        Address::Unix(UnixName::Unnamed) => unix.to_vec(),
        Address::Unix(UnixName::Path(path)) => [&unix[..], path.as_bytes(), b"\0"].concat(),
        Address::Unix(UnixName::Abstract(name)) => [&unix[..], b"\0", name].concat(),
    }
}

pub(super) fn write_address(address: Option<Address>, to: Pointer, size: Pointer) -> Result<()> {
    if to.is_null() {
        return Ok(());
    }
    write_truncated(&address.as_ref().map(encode_address).unwrap_or_default(), to, size)
}
