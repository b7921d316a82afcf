//! Adds lines for starts, exits and faults to a saved log, each at the place that the output had reached at its time.

use crate::harness::run_history::Mark;
use kafka::time::Time;
use std::io::{self, BufRead, Read, Write};

/// The numbers of lines that a log has had, in the order of time.
#[derive(Clone, Default)]
pub(super) struct Growth(Vec<(Time, u64)>);

impl Growth {
    /// `lines` is the number of line breaks so far.
    pub fn note(&mut self, at: Time, lines: u64) {
        match self.0.last_mut() {
            Some((_, last)) if *last == lines => {}
            Some((last_at, last)) if *last_at == at => *last = lines,
            _ => self.0.push((at, lines)),
        }
    }

    /// Returns when the log has got its last complete line.
    pub fn last_line_at(&self) -> Option<Time> {
        self.0.last().filter(|(_, lines)| *lines > 0).map(|(at, _)| *at)
    }

    fn lines_at(&self, at: Time) -> u64 {
        self.0[..self.0.partition_point(|(noted, _)| *noted <= at)].last().map_or(0, |(_, lines)| *lines)
    }

    /// Copies a log with its `marks`, which are in the order of time.
    pub fn copy_with(&self, marks: &[Mark], mut log: impl BufRead, copy: &mut impl Write) -> io::Result<()> {
        let mut copied = 0;
        let mut line = Vec::new();
        for mark in marks {
            while copied < self.lines_at(mark.at) {
                line.clear();
                log.read_until(b'\n', &mut line)?;
                copy.write_all(&line)?;
                copied += 1;
            }
            writeln!(copy, "{}", mark.text)?;
        }
        io::copy(&mut log, copy).map(drop)
    }
}

/// Counts the lines of a log while it grows. Lines are counted, and not bytes, because passwords are removed later.
pub(super) struct Counter {
    file: std::fs::File,
    lines: u64,
    pub growth: Growth,
}

impl Counter {
    pub fn new(file: std::fs::File) -> Counter {
        Counter { file, lines: 0, growth: Growth::default() }
    }

    pub fn update(&mut self, now: Time) {
        let mut buffer = [0; 8192];
        // A log that cannot be read only gets its marks too early.
        while let Ok(count @ 1..) = self.file.read(&mut buffer) {
            self.lines += buffer[..count].iter().filter(|byte| **byte == b'\n').count() as u64;
        }
        self.growth.note(now, self.lines);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_follows_the_lines_that_were_printed_until_its_time() {
        let mut growth = Growth::default();
        growth.note(Time(10), 1);
        growth.note(Time(20), 3);
        growth.note(Time(30), 3);
        assert_eq!(growth.last_line_at(), Some(Time(20)));
        let marks = [(5, "start"), (15, "fault"), (20, "kill")]
            .map(|(at, text)| Mark { at: Time(at), text: text.into() });
        let mut copy = Vec::new();
        growth.copy_with(&marks, &b"a\nb\nc\nd"[..], &mut copy).unwrap();
        assert_eq!(String::from_utf8(copy).unwrap(), "start\na\nfault\nb\nc\nkill\nd");
    }
}
