//! The released module `trial::moments`.

pub use crate::observers::timeline::{
    Agreed, Cell, Done, Fate, Log, Message, Messages, Moments, Owns, Part, Replica, Scene, Series, is_own,
};
