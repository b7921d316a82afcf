//! The simulated hardware, and the event queue that drives it. Nothing here knows how a run is checked or reported.
//!
//! [`kernel`] has the queue, the clocks, the random values and the hash. [`disk`] and [`net`] are the disks and the
//! network. [`load`] models a broker's threads and the capacity of its machine.

pub mod disk;
pub mod kernel;
pub mod load;
pub mod net;
