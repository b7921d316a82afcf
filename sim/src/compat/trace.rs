//! The released module `trial::trace`.

pub use crate::observers::trace::Zoom;

pub mod entry {
    pub use crate::observers::trace::entry::{Entry, Line, Voice};
}

pub mod fact {
    pub use crate::observers::trace::fact::{Fact, MessageEvent};
}

pub mod json {
    pub use crate::observers::trace::json::{line, story, time};
}

pub mod kept {
    pub use crate::observers::trace::kept::{Kept, Source};
}

pub mod layout {
    pub use crate::observers::trace::layout::{
        PAGE, balanced, few, fit_into, harmless, harmless_page, page, table, wrapped,
    };
}

pub mod lines {
    pub use crate::observers::trace::lines::{Scene, Wording, isr, note, plain};
}

pub mod message_lines {
    pub use crate::observers::trace::message_lines::{request, response, route};
}

pub mod names {
    pub use crate::observers::trace::names::{BatchName, Names, info};
}

pub mod recorder {
    pub use crate::observers::trace::recorder::{Entry, Fact, Known, Line, MessageEvent, Recorder, Voice};
}

pub mod replicas {
    pub use crate::observers::trace::replicas::{LAST_STABLE, Replicas, add_remembered, lanes};
}

pub mod story {
    pub use crate::observers::trace::story::{Ending, StoryInput, StoryInput as Telling, tell};
}
