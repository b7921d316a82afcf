//! Tests how a run is recorded and worded.

pub mod duration;
pub mod news;
pub mod recorder_live;
pub mod sparkline;
pub mod zoom;
