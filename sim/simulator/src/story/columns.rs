//! The columns to the left of each line in the story: the time, one status character per broker (the broker's "lane"),
//! and the node name.
//!
//! In a large cluster, only the brokers whose status changes get a status column.

use super::Zoom;
use super::entry::{Entry, Line};
use super::lanes::{DOWN, PAUSED};
use kafka::collections::SharedSort;
use kafka::ids::BrokerId;
use kafka::time::{Micros, Time};

/// The maximum number of broker status columns in the story. In a cluster up to this size, every broker gets one.
const LANES: usize = 12;
/// The minimum widths of the time column and the node name column.
const TIME: usize = 6;
const WHO: usize = 8;

/// A time gap of at least this length between two printed lines is marked with `…`.
const LATER: Micros = Micros(2_000_000);

/// Returns whether the output should mark a gap in time before `line`. It should if at least [`LATER`] has passed since
/// `last`, the time of the previous printed line. Returns false for the first line.
pub(super) fn is_later(last: Time, line: &Line) -> bool {
    last > Time::ZERO && line.at.since(last) >= LATER
}

/// The column widths of the story, and the brokers that have a status column.
pub(super) struct Columns {
    time: usize,
    who: usize,
    /// The brokers that have a status column (down, paused, leader and so on) in the story. Each broker is given as an
    /// index into [`Line::lanes`], which has one status character for every broker.
    places: Vec<usize>,
    /// The width of one broker's status column.
    lane: usize,
}

impl Columns {
    /// Computes column widths that fit all the lines to be printed.
    pub fn of<'a>(brokers: &[BrokerId], printed_lines: impl Iterator<Item = &'a Line> + Clone) -> Columns {
        let mut last = Time::ZERO;
        let wide = printed_lines.clone().map(|line| {
            let is_later = is_later(last, line);
            last = line.at;
            line.at.millis().to_string().len() + usize::from(is_later)
        });
        let time = wide.max().unwrap_or(0);
        let who = printed_lines.clone().map(|line| line.who.chars().count()).max().unwrap_or(0);
        let places = match brokers.len() {
            0..=LANES => (0..brokers.len()).collect(),
            many => brokers_with_changes(many, printed_lines),
        };
        let lane = places.iter().map(|place| brokers[*place].to_string().len()).max().unwrap_or(1);
        Columns { time: time.max(TIME), who: who.max(WHO), places, lane }
    }

    /// Returns the combined width of the time column and the broker status columns, including the space after them.
    pub fn indent(&self) -> usize {
        self.time + 2 + self.places.len() * (self.lane + 1) + 1
    }

    /// Returns the column in which the text of a printed line starts.
    pub fn text(&self) -> usize {
        self.indent() + self.who + 2
    }

    fn row(&self, time: &str, cell: impl Fn(usize) -> String) -> String {
        let lanes = self.places.iter().map(|place| format!("{:<width$} ", cell(*place), width = self.lane));
        format!("{time:>width$}  {}", lanes.collect::<String>(), width = self.time)
    }

    /// Returns two headings for the story: `ms` for the time column, and the broker ids for the broker status columns.
    /// If some brokers have no column, the second heading ends with "and N more brokers".
    pub fn head(&self, brokers: &[BrokerId]) -> (String, String) {
        let ids: Vec<String> = self
            .places
            .iter()
            .map(|place| format!("{:<width$}", brokers[*place].to_string(), width = self.lane))
            .collect();
        let hidden = match brokers.len() - self.places.len() {
            0 => String::new(),
            hidden => format!("  and {hidden} more brokers"),
        };
        (format!("{:>width$}  ", "ms", width = self.time), ids.join(" ").trim_end().to_owned() + &hidden)
    }

    /// Returns the prefix of a printed line: time, broker status characters and node name. With `is_later`, `…` marks a
    /// gap in time since the previous line.
    pub fn beside(&self, line: &Line, is_later: bool) -> String {
        let lanes: Vec<char> = line.lanes.chars().collect();
        let row = self.row(&format!("{}{}", if is_later { "…" } else { "" }, line.at.millis()), |place| {
            lanes[place].to_string()
        });
        format!("{row} {:<width$}  ", line.who, width = self.who)
    }

    /// Formats the time `millis` to fit the time column of the story. Used for the line that reports a violated
    /// property.
    pub fn at(&self, millis: u64) -> String {
        format!("{millis:>width$}  ", width = self.time)
    }
}

/// Selects the brokers that get a status column in the story of a large cluster. Returns the indexes of up to [`LANES`]
/// brokers whose status changes during the run. Brokers that are ever down or paused have priority over brokers whose
/// leadership changes.
fn brokers_with_changes<'a>(brokers: usize, printed_lines: impl Iterator<Item = &'a Line>) -> Vec<usize> {
    let mut first: Option<Vec<char>> = None;
    let mut marks = vec![0_u8; brokers];
    let mut before = "";
    for line in printed_lines.filter(|line| !line.lanes.is_empty()) {
        if &*line.lanes == before {
            continue;
        }
        before = &line.lanes;
        let first = first.get_or_insert_with(|| line.lanes.chars().collect());
        for (place, lane) in line.lanes.chars().enumerate() {
            let mark = if [DOWN, PAUSED].contains(&lane) { 2 } else { u8::from(lane != first[place]) };
            marks[place] = marks[place].max(mark);
        }
    }
    let mut places: Vec<usize> = (0..brokers).filter(|place| marks[*place] > 0).collect();
    places.shared_sort_by_key(|place| std::cmp::Reverse(marks[*place]));
    places.truncate(LANES);
    places.shared_sort();
    places
}

/// Returns the lines of the story that are printed at the level of detail `zoom`.
pub(super) fn printed_lines(entries: &[Entry], zoom: Zoom) -> impl Iterator<Item = &Line> + Clone {
    entries.iter().filter_map(move |entry| match entry {
        Entry::Line(line) if is_printed(line, zoom) => Some(line),
        _ => None,
    })
}

/// Returns whether a line is printed at the level of detail `zoom`. At the default level, a repeated line is counted
/// instead of printed. The more detailed levels print every repetition.
pub(super) fn is_printed(line: &Line, zoom: Zoom) -> bool {
    line.zoom <= zoom && !(line.is_counted && zoom == Zoom::Story)
}
