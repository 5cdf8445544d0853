//! Identifies the functions of a scenario across runs of one executable.

use std::any::TypeId;
use std::fmt::{self, Debug};
use std::hash::BuildHasher;
use std::ops::Deref;
use std::sync::Arc;

use rustc_hash::FxBuildHasher;

/// Identifies a function in every process of this executable, where that is possible.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum FunctionId {
    /// A function that a checkpoint need not identify: it is built in, or is evaluated again.
    Untracked,
    /// A function pointer, as its offset from a fixed address in the executable.
    Pointer(isize),
    /// A closure that holds no data, so that its type determines what it does.
    Stateless(TypeId),
    /// Several such closures, as a hash of their ids.
    Several(u64),
    /// A closure that holds data, which cannot be compared.
    Capturing,
}

static ORIGIN: u8 = 0;

impl FunctionId {
    /// Returns the id of the function at `address`.
    pub(crate) fn at(address: usize) -> FunctionId {
        FunctionId::Pointer(address.wrapping_sub((&raw const ORIGIN).addr()) as isize)
    }

    /// Returns the id of a closure.
    pub(crate) fn of<F: 'static>(_: &F) -> FunctionId {
        FunctionId::of_type::<F>()
    }

    /// Returns one id for two closures.
    pub(crate) fn of_both<F: 'static, G: 'static>(_: &F, _: &G) -> FunctionId {
        FunctionId::of_type::<(F, G)>()
    }

    /// Returns one id for the functions of two ids.
    pub(crate) fn and(self, other: FunctionId) -> FunctionId {
        match (self, other) {
            (FunctionId::Capturing, _) | (_, FunctionId::Capturing) => FunctionId::Capturing,
            both => FunctionId::Several(FxBuildHasher.hash_one(both)),
        }
    }

    fn of_type<F: 'static>() -> FunctionId {
        if size_of::<F>() == 0 {
            FunctionId::Stateless(TypeId::of::<F>())
        } else {
            FunctionId::Capturing
        }
    }

    /// Returns whether this is an address that is near enough to be in this executable.
    pub(crate) fn is_in_executable(self) -> bool {
        matches!(self, FunctionId::Pointer(offset) if i32::try_from(offset).is_ok())
    }
}

/// A function or a closure that was given to a scenario. Call it like a function.
pub struct UserFn<F: ?Sized> {
    /// A closure that only adapts another to a wrapper of its protocol has the id of that one.
    pub(crate) id: FunctionId,
    pub(crate) call: Arc<F>,
}

/// Returns a [`UserFn`] for a closure or a function with the signature of the pointer type.
macro_rules! user_fn {
    ($function:ident as $pointer:ty) => {{
        use $crate::util::function_id::{FunctionId, UserFn};
        // A function pointer has a size, but captures nothing.
        let id = match (&$function as &dyn std::any::Any).downcast_ref::<$pointer>() {
            Some(pointer) => FunctionId::at(*pointer as usize),
            None => FunctionId::of(&$function),
        };
        UserFn { id, call: std::sync::Arc::new($function) }
    }};
}
pub(crate) use user_fn;

impl<F: ?Sized> Clone for UserFn<F> {
    fn clone(&self) -> Self {
        UserFn { id: self.id, call: Arc::clone(&self.call) }
    }
}

impl<F: ?Sized> Deref for UserFn<F> {
    type Target = F;

    fn deref(&self) -> &F {
        &self.call
    }
}

impl<F: ?Sized> Debug for UserFn<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id.fmt(f)
    }
}
