//! The lowest layer: the types that every other part of the simulator exchanges.
//!
//! [`spec`] describes a cluster before it starts, and [`nodes`] holds its processes while it runs. [`control_plane`]
//! reads the committed metadata, and [`facts`] has what the event loop reports to its observers. [`real_programs`] has
//! what the harness and the cluster tell each other about real programs.

pub mod control_plane;
pub mod damage;
pub mod facts;
pub mod groups;
pub mod histogram;
pub mod iso_date;
pub mod layout;
pub mod markers;
pub mod nodes;
pub mod numeric_markers;
pub mod part_name;
pub mod real_programs;
pub mod record_name;
pub mod spec;
pub mod tracing_log;
