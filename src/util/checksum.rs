//! Checksums of bytes, and of this executable, which identifies its build.

use std::fs::File;
use std::hash::Hasher;
use std::io::{self, Read};
use std::sync::OnceLock;

use rustc_hash::FxHasher;

/// The executable is hashed in blocks of this size.
const BLOCK_BYTES: u64 = 1 << 16;

/// Returns a non-cryptographic checksum.
pub(crate) fn checksum(bytes: &[u8]) -> u64 {
    let mut hasher = FxHasher::with_seed(bytes.len() + 1);
    hasher.write(bytes);
    hasher.finish()
}

/// Returns the checksum of this executable, in hexadecimal.
pub(crate) fn this_build() -> Result<String, String> {
    static SUM: OnceLock<io::Result<u64>> = OnceLock::new();
    let sum = SUM.get_or_init(|| {
        // This path still works if the executable was rebuilt while running.
        let running = cfg!(target_os = "linux").then(|| File::open("/proc/self/exe").ok());
        let file = running.flatten().map_or_else(|| File::open(std::env::current_exe()?), Ok)?;
        let mut sum = 0_u64;
        loop {
            let mut part = sum.to_le_bytes().to_vec();
            if (&file).take(BLOCK_BYTES).read_to_end(&mut part)? == 0 {
                return Ok(sum);
            }
            sum = checksum(&part);
        }
    });
    match sum {
        Ok(sum) => Ok(format!("{sum:016x}")),
        Err(error) => Err(format!("this program cannot read its own file: {error}")),
    }
}
