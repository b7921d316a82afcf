//! The exceptions to a property: situations in which its claim does not hold although Kafka behaves correctly.
//!
//! A real harm is never an exception. It is a violation, whose cause is a known flaw.

/// The variant of an exception, and the lines of its comment.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Declared {
    pub(crate) variant: &'static str,
    pub(crate) comment: &'static str,
}

impl Declared {
    /// Returns the name of the exception, such as `declared-loss`.
    pub fn name(&self) -> String {
        let mut name = String::new();
        for letter in self.variant.chars() {
            if letter.is_ascii_uppercase() && !name.is_empty() {
                name.push('-');
            }
            name.push(letter.to_ascii_lowercase());
        }
        name
    }

    /// Returns the situation and its bounds, in sentences.
    pub fn description(&self) -> &'static str {
        self.comment.trim_start()
    }
}

/// The exceptions to one property.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Exceptions {
    /// Each exception, by [`ExceptionId::index`].
    pub declared: &'static [Declared],
    /// The descriptions of all of them, as one text.
    pub(crate) in_words: &'static str,
    /// Whether another property declares them, under whose name they are counted.
    pub is_shared: bool,
}

impl Exceptions {
    pub(crate) const NONE: Exceptions = Exceptions { declared: &[], in_words: "none", is_shared: false };

    /// Returns the same exceptions for a further property.
    pub(crate) const fn shared(self) -> Exceptions {
        Exceptions { is_shared: true, ..self }
    }
}

/// Identifies an exception among those of all properties.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ExceptionId {
    /// The property's index in `PROPERTIES`.
    pub property: usize,
    /// The exception's index in [`Exceptions::declared`].
    pub index: usize,
}

/// Declares the exceptions to the property `INFO` of the calling module, as the enum `Exception` and its list
/// `Exception::ALL`. The comment of each variant is its description in the manual.
macro_rules! exceptions {
    ($($(#[doc = $comment:literal])+ $variant:ident,)+) => {
        #[derive(Copy, Clone, PartialEq, Eq, Debug)]
        pub(crate) enum Exception {
            $($(#[doc = $comment])+ $variant,)+
        }

        const _: () = {
            use $crate::checkers::findings::exception::{Declared, ExceptionId, Exceptions};

            impl Exception {
                const ALL: Exceptions = Exceptions {
                    declared: &[$(Declared { variant: stringify!($variant), comment: concat!($($comment),+) },)+],
                    in_words: concat!($($($comment),+),+).trim_ascii_start(),
                    is_shared: false,
                };
            }

            impl From<Exception> for ExceptionId {
                fn from(exception: Exception) -> ExceptionId {
                    ExceptionId { property: INFO.number, index: exception as usize }
                }
            }
        };
    };
}

pub(crate) use exceptions;
