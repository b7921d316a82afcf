//! One line of a trace.

use crate::Time;
use crate::state::ContainerId;

pub struct Line {
    pub at: Time,
    pub container: ContainerId,
    /// The number of the thread, and its description.
    pub thread: u32,
    pub name: String,
    /// The call, and what has become of it.
    pub event: String,
    /// The result, if it may differ between two runs that are the same otherwise. Or else nothing.
    pub varying: String,
}

/// A program chooses its paths and the names of its threads, which must not break a line or steer a terminal.
fn printable(text: &str) -> std::borrow::Cow<'_, str> {
    if text.contains(char::is_control) {
        text.replace(char::is_control, "\u{fffd}").into()
    } else {
        text.into()
    }
}

pub fn seconds(time: Time) -> String {
    format!("{}.{:06} s", time / 1_000_000, time % 1_000_000)
}

impl Line {
    /// Returns the call with its result.
    pub fn text(&self) -> String {
        format!("{} {}", self.event, self.varying).trim_end().to_owned()
    }

    pub fn for_log(&self) -> String {
        let Line { at, container, thread, name, .. } = self;
        let line =
            format!("{} instance {} thread {thread} ({name}): {}", seconds(*at), container.0, self.text());
        printable(&line).into_owned()
    }

    pub fn for_file(&self) -> String {
        let Line { at, container, thread, name, event, varying } = self;
        format!("{at}\t{}\t{thread}\t{}\t{}\t{varying}\n", container.0, printable(name), printable(event))
    }

    pub fn from_file(text: &str) -> Option<Line> {
        let mut fields = text.split('\t');
        Some(Line {
            at: fields.next()?.parse().ok()?,
            container: ContainerId(fields.next()?.parse().ok()?),
            thread: fields.next()?.parse().ok()?,
            name: fields.next()?.to_owned(),
            event: fields.next()?.to_owned(),
            varying: fields.next()?.to_owned(),
        })
    }
}
