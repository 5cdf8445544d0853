//! Extended attributes, as on a file system without ACLs. Real files appear to have none.

use libc::*;

use super::Path;
use crate::files::Change;
use crate::kernel::{Kernel, Result, Stop, errno};
use crate::packet::Bytes;

const MAX_NAME_LENGTH: usize = 255;

/// Returns whether an ordinary user may have an attribute with this name.
fn is_user_attribute(name: &str) -> Result<bool> {
    match name.split_once('.') {
        _ if name.is_empty() || name.len() > MAX_NAME_LENGTH => errno(ERANGE),
        Some(("user", "")) => errno(EINVAL),
        Some((space @ ("user" | "security" | "trusted"), _)) => Ok(space == "user"),
        _ => errno(EOPNOTSUPP),
    }
}

impl Kernel {
    fn extended(
        &mut self,
        path: Path<'_>,
        flags: i32,
    ) -> Result<impl Iterator<Item = (&str, &[u8])>> {
        let inode = match path {
            (fd, "") if flags & AT_EMPTY_PATH != 0 => self.disk_inode(self.usable(fd)?),
            _ if self.has_guest() => self.locate(path, flags & AT_SYMLINK_NOFOLLOW == 0)?.upper,
            _ => Some(self.status(path, flags)?.inode),
        };
        let image = &self.fs.image;
        Ok(inode.into_iter().flat_map(|inode| image.extended(inode)))
    }

    /// Returns the names of the attributes, each followed by a NUL.
    pub fn list_extended(&mut self, path: Path<'_>, flags: i32) -> Result<String> {
        Ok(self.extended(path, flags)?.flat_map(|(name, _)| [name, "\0"]).collect())
    }

    pub fn get_extended(&mut self, path: Path<'_>, flags: i32, name: &str) -> Result<Vec<u8>> {
        let found = self.extended(path, flags)?.find(|(other, _)| *other == name);
        is_user_attribute(name)?;
        found.map(|(_, value)| value.to_vec()).ok_or(Stop::Errno(ENODATA))
    }

    /// Sets or removes an attribute. `mode` may have `XATTR_CREATE` or `XATTR_REPLACE`.
    pub fn set_extended(
        &mut self,
        path: Path<'_>,
        flags: i32,
        name: &str,
        value: Option<Vec<u8>>,
        mode: i32,
    ) -> Result {
        let exists = self.extended(path, flags)?.any(|(other, _)| other == name);
        if !is_user_attribute(name)? || !matches!(self.status(path, flags)?.kind, S_IFREG | S_IFDIR)
        {
            return errno(EPERM);
        }
        let inode = self.stored_inode(path, flags)?.ok_or(Stop::Errno(EOPNOTSUPP))?;
        self.check_access(inode, S_IWUSR)?;
        match exists {
            true if mode & XATTR_CREATE != 0 => return errno(EEXIST),
            false if mode & XATTR_REPLACE != 0 => return errno(ENODATA),
            _ => {
                self.change(Change::Extended { inode, name: name.into(), value: value.map(Bytes) })
            }
        }
        Ok(0)
    }
}
