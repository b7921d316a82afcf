//! The columns to the left of each story line: the time, one status character (lane) per broker, and the node name.
//!
//! In a large cluster, only the brokers whose status changes get a lane.

use super::Zoom;
use super::entry::{Entry, Line};
use super::lanes::{DOWN, PAUSED};
use kafka::ids::BrokerId;
use kafka::time::{Micros, Time};

/// The maximum number of broker lanes. In a cluster up to this size, every broker gets a lane.
const LANES: usize = 12;
/// The minimum widths of the time column and the node name column.
const TIME: usize = 6;
const WHO: usize = 8;

/// A gap between two story lines that is at least this long is marked with `…`.
const LATER: Micros = Micros(2_000_000);

/// Returns whether `line` comes at least [`LATER`] after the previous line, printed at `last`. False for the first
/// line.
pub(super) fn is_later(last: Time, line: &Line) -> bool {
    last > Time::ZERO && line.at.since(last) >= LATER
}

/// The widths of a story's columns, and the brokers that have a lane.
pub(super) struct Columns {
    time: usize,
    who: usize,
    /// For each broker that has a lane, its index in [`Line::lanes`].
    places: Vec<usize>,
    /// The width of one broker's lane.
    lane: usize,
}

impl Columns {
    /// Computes the columns that fit the story lines to be printed.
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

    /// Returns the combined width of the time column and the lanes, including the space after them.
    pub fn indent(&self) -> usize {
        self.time + 2 + self.places.len() * (self.lane + 1) + 1
    }

    /// Returns the column in which the text of a story line starts.
    pub fn text(&self) -> usize {
        self.indent() + self.who + 2
    }

    fn row(&self, time: &str, cell: impl Fn(usize) -> String) -> String {
        let lanes = self.places.iter().map(|place| format!("{:<width$} ", cell(*place), width = self.lane));
        format!("{time:>width$}  {}", lanes.collect::<String>(), width = self.time)
    }

    /// Returns the two parts of the header row: the time unit, and the broker ids followed by the number of brokers
    /// that have no lane.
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

    /// Returns the prefix of a story line: time, lanes and node name. With `is_later`, `…` marks the gap in time.
    pub fn beside(&self, line: &Line, is_later: bool) -> String {
        let lanes: Vec<char> = line.lanes.chars().collect();
        let row = self.row(&format!("{}{}", if is_later { "…" } else { "" }, line.at.millis()), |place| {
            lanes[place].to_string()
        });
        format!("{row} {:<width$}  ", line.who, width = self.who)
    }

    /// Returns the time column for the line that names a violated property.
    pub fn at(&self, millis: u64) -> String {
        format!("{millis:>width$}  ", width = self.time)
    }
}

/// Returns the indexes of up to [`LANES`] brokers whose status changes. Brokers that are ever down or paused have
/// priority over brokers whose leadership changes.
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
    places.sort_by_key(|place| std::cmp::Reverse(marks[*place]));
    places.truncate(LANES);
    places.sort();
    places
}

/// Returns the story lines that are printed at a zoom level.
pub(super) fn printed_lines(entries: &[Entry], zoom: Zoom) -> impl Iterator<Item = &Line> + Clone {
    entries.iter().filter_map(move |entry| match entry {
        Entry::Line(line) if is_printed(line, zoom) => Some(line),
        _ => None,
    })
}

/// Returns whether a line is printed at a zoom level. A repeat that the story zoom only counts is printed in full at
/// the more detailed levels.
pub(super) fn is_printed(line: &Line, zoom: Zoom) -> bool {
    line.zoom <= zoom && !(line.is_counted && zoom == Zoom::Story)
}
