//! The released module `trial::moments`.

pub use crate::observers::timeline::{
    Agreed, Cell, Done, Fate, Log, Message, Messages, Moments, Owns, Replica, ReplicaRole as Part, Scene,
    Series, is_own,
};
