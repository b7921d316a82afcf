//! Turns what an instance prints into lines for the story. A program may print without limit, so only some are kept.

use crate::gateway::authentication::Users;
use simulator::base::layout::counted;
use std::time::Duration;

/// What precedes a printed line in its remark.
pub(crate) const PRINTS: &str = "prints: ";

/// The most bytes of one line.
const LONGEST_LINE: usize = 300;

/// The most lines that are kept at once, and the time after which one more is.
const BURST: u32 = 100;
const INTERVAL: Duration = Duration::from_millis(200);

/// The output of one instance.
#[derive(Default)]
pub(super) struct Lines {
    /// The beginning of the current line.
    line: Vec<u8>,
    /// The time by which the lines so far would have been printed, at one for each [`INTERVAL`].
    paced: Duration,
    left_out: u64,
}

impl Lines {
    /// Returns the remarks for the lines that `bytes` complete.
    pub fn add(&mut self, bytes: &[u8], now: Duration, users: &Users) -> Vec<String> {
        // A password that begins before the end of a shortened line must be whole, or it would not be hidden.
        let most = LONGEST_LINE + users.longest_spelling();
        let mut remarks = Vec::new();
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.line.extend(part.iter().take(most - self.line.len()));
            if !part.ends_with(b"\n") {
                break;
            }
            self.paced = self.paced.max(now);
            if self.paced < now + BURST * INTERVAL {
                self.paced += INTERVAL;
                remarks.extend(self.finish(users));
            } else {
                self.left_out += 1;
                self.line.clear();
            }
        }
        remarks
    }

    /// Returns the remarks for the lines that were left out, and for the current line.
    pub fn finish(&mut self, users: &Users) -> Vec<String> {
        let mut remarks = Vec::new();
        if self.left_out > 0 {
            remarks.push(format!("has printed {}", counted(self.left_out, "more line", "more lines")));
        }
        let line = beginning(&self.line, users).trim_end().replace('\t', "    ");
        if !line.is_empty() {
            remarks.push(format!("{PRINTS}{line}"));
        }
        self.left_out = 0;
        self.line.clear();
        remarks
    }
}

/// Returns the first [`LONGEST_LINE`] bytes of a line, without passwords.
fn beginning(line: &[u8], users: &Users) -> String {
    let hidden = |bytes: &[u8]| users.hidden_in(&String::from_utf8_lossy(bytes)).into_owned();
    let shortened = hidden(&line[..line.len().min(LONGEST_LINE)]);
    // The two texts differ from where the shortened one has only a part of a password.
    let whole = hidden(line);
    shortened.chars().zip(whole.chars()).take_while(|(one, other)| one == other).map(|(one, _)| one).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_assembled_and_those_beyond_the_limit_are_counted() {
        let users = Users::default();
        let mut output = Lines::default();
        assert_eq!(output.add(b"a\r\n\nb", Duration::ZERO, &users), ["prints: a"]);
        assert_eq!(output.add(b"c\n", Duration::ZERO, &users), ["prints: bc"]);
        assert_eq!(output.add(&b"d\n".repeat(100), Duration::ZERO, &users).len(), 97);
        assert_eq!(output.add(b"e\nf", INTERVAL, &users), ["has printed 3 more lines", "prints: e"]);
        assert_eq!(output.finish(&users), ["prints: f"]);
    }

    #[test]
    fn a_shortened_line_has_no_part_of_a_password() {
        let users = Users::read(&["a:long-secret".to_owned()], None).unwrap();
        let filler = ".".repeat(LONGEST_LINE - 8);
        let lines = Lines::default().add(format!("{filler}long-secret\n").as_bytes(), Duration::ZERO, &users);
        assert_eq!(lines, [format!("prints: {filler}")]);
    }
}
