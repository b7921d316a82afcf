//! The conversion between a released type and the working type that it stands for.
//!
//! Values are converted field by field, not through JSON. A program can build values that no file may contain, and
//! validation must see those unchanged to report them.

use crate::scenarios::words::{Many, Table};
use std::sync::Arc;

/// A released type with a working counterpart. A type that both sides share is its own counterpart (see `same!`).
pub trait Convert: Sized {
    /// The type that working code uses.
    type Working;

    fn into_working(self) -> Self::Working;

    fn from_working(working: Self::Working) -> Self;

    #[inline]
    fn to_working(&self) -> Self::Working
    where
        Self: Clone,
    {
        self.clone().into_working()
    }
}

/// Converts a slice of released values.
#[inline]
pub fn all_to_working<T: Convert + Clone>(all: &[T]) -> Vec<T::Working> {
    all.iter().map(T::to_working).collect()
}

/// Calls `change` on the working form of `released`, and stores the changed value.
#[inline]
pub fn edit<T: Convert + Clone, R>(released: &mut T, change: impl FnOnce(&mut T::Working) -> R) -> R {
    let mut working = released.to_working();
    let result = change(&mut working);
    *released = T::from_working(working);
    result
}

/// Implements [`Convert`] for types that released and working code share.
#[macro_export]
macro_rules! same {
    ($($type:ty),* $(,)?) => {$(
        impl $crate::compat::convert::Convert for $type {
            type Working = $type;

            #[inline]
            fn into_working(self) -> $type {
                self
            }

            #[inline]
            fn from_working(working: $type) -> $type {
                working
            }
        }
    )*};
}

/// Declares released structs whose working counterparts have the same fields, and implements [`Convert`] for them.
/// Fields that only the working struct has are listed after `+`. A conversion drops them, or gives them their default.
#[macro_export]
macro_rules! mirror {
    ($(
        $(#[$attribute:meta])*
        pub struct $name:ident = $($working:ident)::+ { $($(#[$about:meta])* $field:ident: $type:ty),* $(,)? }
        $(+ { $($added:ident),* })?
    )*) => {$(
        $(#[$attribute])*
        pub struct $name { $($(#[$about])* pub $field: $type,)* }

        impl $crate::compat::convert::Convert for $name {
            type Working = $($working)::+;

            #[inline]
            fn into_working(self) -> Self::Working {
                Self::Working {
                    $($field: $crate::compat::convert::Convert::into_working(self.$field),)*
                    $($($added: Default::default(),)*)?
                }
            }

            #[inline]
            fn from_working(working: Self::Working) -> $name {
                let Self::Working { $($field,)* $($($added: _,)*)? } = working;
                $name { $($field: $crate::compat::convert::Convert::from_working($field),)* }
            }
        }
    )*};
}

pub use {mirror, same};

same!(bool, i16, i32, i64, u32, u64, usize, String, &'static str);

/// Implements [`Convert`] for a container. `$map` applies the function `$convert` to each value in `$all`.
macro_rules! containers {
    ($($container:ident: |$all:ident, $convert:ident| $map:expr;)*) => {$(
        impl<T: Convert> Convert for $container<T> {
            type Working = $container<T::Working>;

            #[inline]
            fn into_working(self) -> Self::Working {
                let ($all, $convert) = (self, T::into_working);
                $map
            }

            #[inline]
            fn from_working(working: Self::Working) -> Self {
                let ($all, $convert) = (working, T::from_working);
                $map
            }
        }
    )*};
}

/// The result of an operation that fails with a [`Problem`](crate::scenarios::problem::Problem).
type Checked<T> = Result<T, crate::scenarios::problem::Problem>;
type Pair<T> = [T; 2];

containers! {
    Option: |all, convert| all.map(convert);
    Checked: |all, convert| all.map(convert);
    Pair: |all, convert| all.map(convert);
    Box: |one, convert| Box::new(convert(*one));
    Vec: |all, convert| all.into_iter().map(convert).collect();
    Many: |all, convert| Many(all.0.into_iter().map(convert).collect());
    Table: |all, convert| Table(all.0.into_iter().map(|(name, one)| (name, convert(one))).collect());
}

impl<T: Convert<Working: Clone> + Clone> Convert for Arc<T> {
    type Working = Arc<T::Working>;

    #[inline]
    fn into_working(self) -> Self::Working {
        Arc::new(Arc::unwrap_or_clone(self).into_working())
    }

    #[inline]
    fn from_working(working: Self::Working) -> Self {
        Arc::new(T::from_working(Arc::unwrap_or_clone(working)))
    }
}

impl<A: Convert, B: Convert> Convert for (A, B) {
    type Working = (A::Working, B::Working);

    #[inline]
    fn into_working(self) -> Self::Working {
        (self.0.into_working(), self.1.into_working())
    }

    #[inline]
    fn from_working((first, second): Self::Working) -> Self {
        (A::from_working(first), B::from_working(second))
    }
}
