//! Turns what an instance prints into lines for the story. A program may print without limit, so only some are kept.

use simulator::observers::trace::layout::counted;
use supervisor::Time;

/// The most bytes of one line.
const LONGEST_LINE: usize = 300;

/// The most lines that are kept at once, and the time after which one more is.
const BURST: u64 = 100;
const INTERVAL: Time = 200_000;

/// The output of one instance.
#[derive(Default)]
pub(super) struct Output {
    /// The beginning of the current line.
    line: Vec<u8>,
    /// The time by which the lines so far would have been printed, at one for each [`INTERVAL`].
    paced: Time,
    left_out: u64,
}

impl Output {
    /// Returns the remarks for the lines that `bytes` complete.
    pub fn add(&mut self, bytes: &[u8], now: Time) -> Vec<String> {
        let mut remarks = Vec::new();
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.line.extend(part.iter().take(LONGEST_LINE - self.line.len()));
            if !part.ends_with(b"\n") {
                break;
            }
            self.paced = self.paced.max(now);
            if self.paced < now + BURST * INTERVAL {
                self.paced += INTERVAL;
                remarks.extend(self.finish());
            } else {
                self.left_out += 1;
                self.line.clear();
            }
        }
        remarks
    }

    /// Returns the remarks for the lines that were left out, and for the current line.
    pub fn finish(&mut self) -> Vec<String> {
        let (left_out, line) = (std::mem::take(&mut self.left_out), std::mem::take(&mut self.line));
        let line = String::from_utf8_lossy(line.trim_ascii_end()).replace('\t', "    ");
        let left_out =
            (left_out > 0).then(|| format!("has printed {}", counted(left_out, "more line", "more lines")));
        left_out.into_iter().chain((!line.is_empty()).then(|| format!("prints: {line}"))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_assembled_and_those_beyond_the_limit_are_counted() {
        let mut output = Output::default();
        assert_eq!(output.add(b"a\r\n\nb", 0), ["prints: a"]);
        assert_eq!(output.add(b"c\n", 0), ["prints: bc"]);
        assert_eq!(output.add(&b"d\n".repeat(100), 0).len(), 97);
        assert_eq!(output.add(b"e\nf", INTERVAL), ["has printed 3 more lines", "prints: e"]);
        assert_eq!(output.finish(), ["prints: f"]);
    }
}
