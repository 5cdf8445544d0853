//! Passes the registers of a call to a function with named, typed parameters.

use super::{Outcome, Request};
use crate::kernel::{Kernel, Result, Stop};
use crate::sys::guest::Context;
use crate::sys::pointer::Pointer;

/// The type of a handler's parameter.
pub(super) trait Argument: Sized {
    /// Decodes a register, which is given as the pointer that it may be.
    fn decode(register: Pointer) -> Result<Self>;
}

macro_rules! integers {
    ($($integer:ty)*) => {$(
        impl Argument for $integer {
            fn decode(register: Pointer) -> Result<Self> {
                Ok(register.address() as Self)
            }
        }
    )*};
}

integers!(i32 u32 i64 u64 isize usize);

impl Argument for Pointer {
    fn decode(register: Pointer) -> Result<Self> {
        Ok(register)
    }
}

impl<T: Argument> Argument for Option<T> {
    fn decode(register: Pointer) -> Result<Self> {
        (!register.is_null()).then(|| T::decode(register)).transpose()
    }
}

/// What a handler returns on success.
trait Value {
    fn encode(self) -> usize;
}

impl Value for usize {
    fn encode(self) -> usize {
        self
    }
}

impl Value for () {
    fn encode(self) -> usize {
        0
    }
}

/// Lets a handler that returns an [`Outcome`] use `?` on a pointer's result.
impl From<Stop> for i32 {
    fn from(stop: Stop) -> i32 {
        let Stop::Errno(error) = stop else { unreachable!("only `node::call` handles {stop:?}") };
        error
    }
}

/// A function that a row of the table can name. Its first parameter determines how it runs:
///
/// - `&mut Kernel`: it is an attempt, which is repeated for as long as it blocks.
/// - `&Request`: it runs once, without a borrow of the kernel.
/// - `&mut Context`: the same, with the registers of a guest.
pub(super) trait Handler<Signature> {
    fn run(self, request: &Request, context: Option<&mut Context<'_>>) -> Outcome;
}

macro_rules! handlers {
    ($($type:ident $index:literal)*) => {
        impl<H, V: Value, $($type: Argument),*> Handler<(Kernel, V, $($type),*)> for H
        where
            H: Fn(&mut Kernel, $($type),*) -> Result<V>,
        {
            fn run(self, request: &Request, _: Option<&mut Context<'_>>) -> Outcome {
                request.attempt(&|kernel| {
                    Ok(self(kernel, $($type::decode(request.arguments[$index])?),*)?.encode())
                })
            }
        }

        impl<H, $($type: Argument),*> Handler<(Request, $($type),*)> for H
        where
            H: Fn(&Request, $($type),*) -> Outcome,
        {
            fn run(self, request: &Request, _: Option<&mut Context<'_>>) -> Outcome {
                self(request, $($type::decode(request.arguments[$index])?),*)
            }
        }

        impl<H, $($type: Argument),*> Handler<(Context<'_>, $($type),*)> for H
        where
            H: Fn(&mut Context<'_>, $($type),*) -> Outcome,
        {
            fn run(self, _request: &Request, context: Option<&mut Context<'_>>) -> Outcome {
                let context = context.expect("the row is for executables");
                self(context, $($type::decode(_request.arguments[$index])?),*)
            }
        }
    };
}

handlers!();
handlers!(A 0);
handlers!(A 0 B 1);
handlers!(A 0 B 1 C 2);
handlers!(A 0 B 1 C 2 D 3);
handlers!(A 0 B 1 C 2 D 3 E 4);
handlers!(A 0 B 1 C 2 D 3 E 4 F 5);
