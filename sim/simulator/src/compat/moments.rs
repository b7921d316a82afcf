//! The released module `trial::moments`.

pub use crate::observers::timeline::{
    Agreed, Cell, Done, Fate, Log, Message, Messages, Owns, Replica, ReplicaRole as Part, Series,
    Timeline as Moments, TimelineContext as Scene, is_own,
};
