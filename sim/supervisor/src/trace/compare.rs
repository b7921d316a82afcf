//! Finds the first system call that differs between the traces of two runs.

use super::line::{Line, seconds};
use crate::state::ContainerId;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

/// The most calls with varying results that are listed.
const MOST_VARYING: usize = 3;

/// The first system call that differs between two runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// The container of the call in the first run.
    pub container: ContainerId,
    /// The thread, the time, and the call with its result in both runs.
    pub description: String,
    /// Earlier calls whose results have differed, but often do so without effect, such as reads of procfs.
    pub varying: Vec<String>,
}

/// Compares the files to which two supervisors have written their traces, up to the end of the shorter one.
///
/// # Errors
/// If a file cannot be read.
pub fn first_difference(traces: [&Path; 2]) -> io::Result<Option<Difference>> {
    let lines = |path| Ok::<_, io::Error>(BufReader::new(File::open(path)?).lines());
    let mut varying: Vec<[Line; 2]> = Vec::new();
    for (one, other) in lines(traces[0])?.zip(lines(traces[1])?) {
        let texts = [one?, other?];
        if texts[0] == texts[1] {
            continue;
        }
        let [Some(one), Some(other)] = texts.map(|text| Line::from_file(&text)) else { break };
        if (one.at, one.thread, &one.event) != (other.at, other.thread, &other.event) {
            return Ok(Some(Difference::of([one, other], varying)));
        }
        let is_new = varying.iter().all(|[earlier, _]| earlier.event != one.event);
        if one.varying != other.varying && is_new {
            // The latest ones are the most likely causes.
            if varying.len() == MOST_VARYING {
                varying.remove(0);
            }
            varying.push([one, other]);
        }
    }
    // What a program sends to the owner may be all that differs.
    let last = varying.pop();
    Ok(last.map(|lines| Difference::of(lines, varying)))
}

impl Difference {
    fn of([one, other]: [Line; 2], varying: Vec<[Line; 2]>) -> Difference {
        let varying = varying.into_iter().map(|[earlier, _]| earlier.event).collect();
        Difference { container: one.container, description: describe(&one, &other), varying }
    }
}

fn describe(one: &Line, other: &Line) -> String {
    let first = format!("{} at {}: {}", one.name, seconds(one.at), one.text());
    let texts = [one.text(), other.text()];
    let results = texts.each_ref().map(|text| text.rsplit_once(" returns "));
    let second = match results {
        _ if one.thread != other.thread => {
            format!("{} runs instead, at {}: {}", other.name, seconds(other.at), texts[1])
        }
        _ if texts[0] == texts[1] => format!("that is at {}", seconds(other.at)),
        [Some((call, _)), Some((same, result))] if call == same => format!("it returns {result}"),
        _ => texts[1].clone(),
    };
    format!("{first}; in the next run, {second}")
}
