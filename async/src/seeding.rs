//! Seeds the random generator of a tokio runtime.
//!
//! `watch` puts each waiter in a random list, which decides the order in which the futures of one task
//! are woken. `Builder::rng_seed` needs `tokio_unstable`. But a builder holds the generator of its
//! runtimes' seeds, two `u32`, and they are the only bytes that `build` changes.
//!
//! Before `Cargo.toml` admits another version of tokio, compare `seed_generator` in its
//! `runtime/builder.rs`, and `FastRand` in `util/rand.rs`.

use std::sync::LazyLock;

use tokio::runtime::Builder;

const WORDS: usize = size_of::<Builder>() / size_of::<u32>();
const _: () = assert!(align_of::<Builder>() >= align_of::<u32>());

/// The index of the generator's first word, unless tokio does not behave as this module expects.
static GENERATOR: LazyLock<Option<usize>> = LazyLock::new(|| {
    let mut builder = Builder::new_current_thread();
    // On some systems, the first use of a mutex allocates it.
    let [before, after] = [(); 2].map(|()| {
        drop(builder.build());
        words(&builder)
    });
    let (before, after) = before.zip(after)?;
    match Vec::from_iter((0..WORDS).filter(|index| before[*index] != after[*index]))[..] {
        [first, second] if second == first + 1 => Some(first),
        _ => None,
    }
});

/// Copies the builder's memory. Some of it is padding, which only assembly may read as integers.
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
#[expect(unsafe_code, reason = "tokio has no stable way to set a seed")]
fn words(builder: &Builder) -> Option<[u32; WORDS]> {
    Some(std::array::from_fn(|index| {
        let address = std::ptr::from_ref(builder).cast::<u32>().wrapping_add(index);
        let word;
        // SAFETY: the word is aligned and within the builder, and no other thread uses that. The
        // output of an `asm!` block is initialised, whatever the memory holds.
        unsafe {
            #[cfg(target_arch = "x86_64")]
            std::arch::asm!("mov {:e}, [{}]", out(reg) word, in(reg) address, options(nostack));
            #[cfg(target_arch = "aarch64")]
            std::arch::asm!("ldr {:w}, [{}]", out(reg) word, in(reg) address, options(nostack));
        }
        word
    }))
}

/// On other architectures, the generator gets no seed.
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
fn words(_: &Builder) -> Option<[u32; WORDS]> {
    None
}

/// Makes the random numbers of the builder's runtime depend only on `seed`. If that is impossible, a
/// search reports their effects as a violation of `deterministic`.
pub(crate) fn set_seed(builder: &mut Builder, seed: u64) {
    let Some(index) = *GENERATOR else { return };
    let state = [(seed >> 32) as u32, seed as u32 | 1];
    // SAFETY: the builder is borrowed exclusively, and these two words are plain integers.
    #[expect(unsafe_code, reason = "see `words`")]
    unsafe {
        std::ptr::from_mut(builder).cast::<u32>().add(index).cast::<[u32; 2]>().write(state);
    }
}
