//! System calls as the kernel sees them: a number and six words. This file converts the words from and to types.

use std::ops::Add;

/// An address in the memory of a program.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Address(pub u64);

impl Address {
    pub const NULL: Address = Address(0);

    pub fn is_null(self) -> bool {
        self == Address::NULL
    }
}

impl Add<usize> for Address {
    type Output = Address;

    /// A program can pass any address, so an overflow must give an invalid one, and not a panic.
    fn add(self, offset: usize) -> Address {
        Address(self.0.saturating_add(offset as u64))
    }
}

/// The number of a descriptor in a program.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FdNumber(pub i32);

/// A value that fits into the register of an argument. The kernel ignores the bits that its type lacks.
pub trait Word {
    fn from_word(word: u64) -> Self;

    fn to_word(self) -> u64;
}

macro_rules! integers_are_words {
    ($($integer:ty),*) => {$(
        impl Word for $integer {
            fn from_word(word: u64) -> $integer {
                word as $integer
            }

            fn to_word(self) -> u64 {
                self as u64
            }
        }
    )*};
}

integers_are_words!(i32, u32, i64, u64, usize);

impl Word for Address {
    fn from_word(word: u64) -> Address {
        Address(word)
    }

    fn to_word(self) -> u64 {
        self.0
    }
}

impl Word for FdNumber {
    fn from_word(word: u64) -> FdNumber {
        FdNumber(word as i32)
    }

    fn to_word(self) -> u64 {
        self.0 as u64
    }
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RawCall {
    pub number: i64,
    pub arguments: [u64; 6],
}

/// Builds a [`RawCall`] from the name of its number in `libc`, and from arguments that are [`Word`]s.
macro_rules! raw_call {
    ($number:ident $(, $argument:expr)* $(,)?) => {
        $crate::linux::raw::RawCall::new(libc::$number, &[$($crate::linux::raw::Word::to_word($argument)),*])
    };
}

pub(crate) use raw_call;

impl RawCall {
    /// The arguments after the `given` ones are 0.
    pub fn new(number: i64, given: &[u64]) -> RawCall {
        let mut arguments = [0; 6];
        arguments[..given.len()].copy_from_slice(given);
        RawCall { number, arguments }
    }

    pub fn reader(self) -> Arguments {
        Arguments(self.arguments.into_iter())
    }

    pub fn name(self) -> String {
        match syscalls::Sysno::new(self.number as usize) {
            Some(call) => call.name().to_owned(),
            None => self.number.to_string(),
        }
    }
}

/// Reads the arguments of a call in their order.
pub struct Arguments(std::array::IntoIter<u64, 6>);

impl Arguments {
    pub fn take<T: Word>(&mut self) -> T {
        T::from_word(self.0.next().expect("a call has at most six arguments"))
    }

    pub fn skip(&mut self, count: usize) -> &mut Arguments {
        for _ in 0..count {
            self.take::<u64>();
        }
        self
    }
}
