//! Lays out the story of a run. The story has:
//!
//! - a heading per scenario step, a status column per broker, and one line per event
//! - to the right of an event, the name of any rule that the event depends on
//! - tables of replica state and property violations, where they occur
//! - at the end, the final state of every record

use super::Zoom;
use super::audit_lines::audit;
use super::columns::{Columns, is_later, is_printed, printed_lines};
use super::entry::{Entry, Line, Voice};
use super::lanes::counts_internal_topics;
use super::paint::Paint;
use super::recorder::Recorder;
use super::replicas::LAST_STABLE;
use crate::base::layout::width;
use crate::base::layout::{balanced, wrapped};
use crate::base::nodes::Nodes;
use crate::history::accounts::audit::Audit;
use kafka::collections::{SharedSort, SortedMap};
use kafka::ids::{BrokerId, TopicPartition};
use kafka::note::Decided;
use kafka::time::{Micros, Time};
use std::collections::BTreeSet;
use std::fmt::Write;

/// The inputs for printing the story.
pub struct StoryInput<'a> {
    /// The scenario's title.
    pub title: &'a str,
    /// The scenario's description.
    pub about: &'a [String],
    /// The name of the simulated Kafka release, as printed in the header of the story.
    pub era: String,
    /// The rules to list in the header of the story even if they had no effect on the run. Each is a pair of name and
    /// value. Behaviours that did have an effect are listed automatically.
    pub rules: Vec<(String, String)>,
    /// The Kafka settings that were given for this run to override those in the scenario file.
    pub set: &'a [String],
    /// Extra lines for the header of the story. The first lines describe the cluster. Each remaining line names another
    /// Kafka release in which the scenario has a different result, and gives the reason.
    pub otherwise: Vec<String>,
    /// The recorder that holds the entries of the story.
    pub recorder: &'a Recorder,
    /// The nodes at the end of the run.
    pub nodes: &'a Nodes,
    /// The outcome of the run, or `None` if the run was aborted.
    pub ending: Option<Ending<'a>>,
    /// The level of detail to print.
    pub zoom: Zoom,
    /// Whether to use ANSI colours.
    pub color: bool,
}

/// The outcome of a run, which is printed after the run's events.
pub struct Ending<'a> {
    /// The final state of every record.
    pub audit: &'a Audit,
    /// The longest time that a producer waited for an acknowledgement, and the partition concerned.
    pub longest_wait: Option<(TopicPartition, Micros)>,
    /// The lines that state the result of the run.
    pub verdict: &'a [String],
    /// The scenario's `lesson`, if any.
    pub lesson: Option<&'a str>,
}

/// The maximum number of tables of replica state that are printed directly after one another.
const MOST_TABLES: usize = 8;
/// The longest wait for an acknowledgement is reported only if the wait lasted at least this long.
const LONG_WAIT: Micros = Micros(1_000_000);

/// Formats the story as text.
pub fn render(input: &StoryInput<'_>) -> String {
    let paint = Paint { color: input.color };
    let mut out = String::new();
    let shown = Shown::of(input);
    heading(input, &shown, &paint, &mut out);
    let mut brokers: Vec<BrokerId> = input.nodes.broker_nodes().map(|(broker, _)| broker).collect();
    brokers.shared_sort();
    let entries = input.recorder.entries();
    let columns = Columns::of(&brokers, printed_lines(entries, input.zoom));
    let begins = input.recorder.first_controller().and_then(|broker| input.nodes.broker_node(broker));
    let begins = begins.map(|node| input.nodes.name(node));
    let begins = begins.map_or(String::new(), |broker| format!("  {broker} is the controller"));
    let (unit, ids) = columns.head(&brokers);
    let _ = writeln!(out, "{unit}{}", paint.dim(&(ids + &begins)));
    // The step headings that still have to be printed: those of the scenario steps that have started since the last
    // line of output.
    let mut steps: Vec<&str> = Vec::new();
    // The timestamp of the last printed line, used to keep printed timestamps from going backwards. A property
    // violation can be a few microseconds older than the lines above it.
    let mut last = Time::ZERO;
    for (place, entry) in entries.iter().enumerate() {
        match entry {
            Entry::Step { heading, .. } => {
                steps.push(heading);
                continue;
            }
            Entry::Line(line) if !is_printed(line, input.zoom) => continue,
            Entry::Table { .. } if !shown.tables.contains(&place) => continue,
            _ => headings(&std::mem::take(&mut steps), &paint, &mut out),
        }
        match entry {
            Entry::Step { .. } => {}
            Entry::Words { voice, text } => words(*voice, text, 3, &paint, &mut out),
            Entry::Line(line) => {
                let text = match input.zoom {
                    Zoom::Story => line.text_with_repeats(input.recorder.others(line)),
                    _ => line.text(),
                };
                let is_later = is_later(last, line);
                let decided = line.decided.filter(|decided| names(input, decided));
                print_line(line, &text, decided, is_later, &columns, &paint, &mut out);
                last = line.at;
            }
            Entry::Table { partition, rows } => {
                let indent = columns.indent();
                if shown.many {
                    let _ = writeln!(out, "{:indent$}{}", "", paint.wrap("36", &partition.to_string()));
                }
                table(rows, indent, &paint, &mut out);
                if let Some(more) = shown.more.get(&place) {
                    let more = format!("… and {more} more partitions");
                    let _ = writeln!(out, "{:indent$}{}", "", paint.wrap("36", &more));
                }
            }
            Entry::Violated { at, property, report } => {
                violated((*at).max(last), property, report, &columns, &paint, &mut out);
            }
        }
    }
    headings(&steps, &paint, &mut out);
    if let Some(ending) = &input.ending {
        let unnamed = input.recorder.decided().iter().filter(|decided| !names(input, decided));
        audit(ending.audit, &Vec::from_iter(unnamed.copied()), &paint, &mut out);
        if let Some((partition, waited)) = ending.longest_wait.filter(|(_, waited)| *waited >= LONG_WAIT) {
            let waited = waited.millis();
            let _ =
                writeln!(out, "        the longest wait for an acknowledgement: {waited} ms ({partition})");
        }
        for line in ending.verdict {
            for (index, part) in wrapped(line, width() - 2).iter().enumerate() {
                let _ = writeln!(out, "{}{part}", if index == 0 { "" } else { "  " });
            }
        }
        if asks(input) {
            about(input, &mut out);
        }
        for part in ending.lesson.map(|lesson| balanced(lesson, width())).unwrap_or_default() {
            let _ = writeln!(out, "{}", paint.bold(&part));
        }
    }
    out
}

/// The subset of the recorded tables of replica state that the story prints.
struct Shown {
    /// Whether the cluster has several partitions. If so, each printed table of replicas is headed by its partition's
    /// name.
    many: bool,
    /// The tables of replica state that are printed, as indexes into the list of recorded entries.
    tables: BTreeSet<usize>,
    /// The counts for the "… and N more partitions" lines, which cut short a long series of tables of replica state.
    /// Maps the index of the last printed table in a series to the number of tables omitted after it.
    more: SortedMap<usize, usize>,
}

impl Shown {
    /// Selects which tables of replica state to print in the story. A record is called named if it has a short value,
    /// such as `m1`.
    ///
    /// 1. A table with a named record is selected.
    /// 2. A table without records is selected only if the cluster has a single partition.
    /// 3. A table with only unnamed records is selected only as part of a series of consecutive tables. Rule 1 or 2
    ///    must select another table in that series.
    fn of(input: &StoryInput<'_>) -> Shown {
        let many = input.nodes.control_plane().partitions().len() > 1;
        // Skip the lines that are hidden at this level of detail. Two tables of replica state then count as consecutive
        // if only hidden lines come between them.
        let entries = input.recorder.entries().iter().enumerate().filter(|(_, entry)| match entry {
            Entry::Line(line) => is_printed(line, input.zoom),
            _ => true,
        });
        let entries: Vec<(usize, &Entry)> = entries.collect();
        let mut shown = Shown { many, tables: BTreeSet::new(), more: SortedMap::new() };
        for together in entries.chunk_by(|(_, one), (_, next)| is_table(one) && is_table(next)) {
            let tables = together.iter().filter_map(|(place, entry)| match entry {
                Entry::Table { rows, .. } => Some((*place, rows)),
                _ => None,
            });
            let (bare, mut full): (Vec<_>, Vec<_>) =
                tables.partition(|(_, rows)| is_uninformative(rows, many));
            if !full.is_empty() {
                full.extend(bare.into_iter().filter(|(_, rows)| rows.iter().any(|row| row[3].contains('#'))));
            }
            let more = full.len().saturating_sub(MOST_TABLES);
            full.truncate(MOST_TABLES);
            shown.tables.extend(full.iter().map(|(place, _)| *place));
            if let Some(last) = full.iter().map(|(place, _)| *place).max().filter(|_| more > 0) {
                shown.more.insert(last, more);
            }
        }
        shown
    }
}

fn is_table(entry: &Entry) -> bool {
    matches!(entry, Entry::Table { .. })
}

/// Returns whether a table of a partition's replicas is not worth printing. There are two cases:
///
/// - The table has records, but none with a name (a short value such as `m1`).
/// - The table has no records, and the cluster has several partitions (`many`).
fn is_uninformative(rows: &[[String; 4]], many: bool) -> bool {
    let unnamed = |cell: &str| cell.starts_with('#') || ["|", LAST_STABLE, "…"].contains(&cell);
    let bare = rows.iter().flat_map(|row| row[3].split_whitespace()).all(unnamed);
    let traffic = rows.iter().any(|row| row[3].contains('#'));
    bare && (many || traffic)
}

/// Writes the headings of consecutive scenario steps that have no output between them. Each line holds as many headings
/// as fit.
fn headings(steps: &[&str], paint: &Paint, out: &mut String) {
    let room = width() - 3;
    let mut lines: Vec<String> = Vec::new();
    for step in steps {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 4 + step.chars().count() <= room => {
                line.push_str(" ── ");
                line.push_str(step);
            }
            _ => lines.push((*step).to_owned()),
        }
    }
    for line in lines {
        for (index, part) in wrapped(&line, room).iter().enumerate() {
            let mark = if index == 0 { "──" } else { "  " };
            let _ = writeln!(out, "{}", paint.blue(&format!("{mark} {part}")));
        }
    }
}

/// Returns whether the scenario contains a question for the reader. If so, the scenario's description is printed last,
/// because the description could reveal the answer.
fn asks(input: &StoryInput<'_>) -> bool {
    let entries = input.recorder.entries().iter();
    entries.into_iter().any(|entry| matches!(entry, Entry::Words { voice: Voice::Asks, .. }))
}

/// Returns whether the story names a rule. Its author may leave rules out, but only at the default level of detail.
fn names(input: &StoryInput<'_>, decided: &Decided) -> bool {
    input.zoom != Zoom::Story || input.recorder.presentation().names(decided)
}

fn about(input: &StoryInput<'_>, out: &mut String) {
    for part in input.about.iter().flat_map(|line| balanced(line, width())) {
        let _ = writeln!(out, "  {part}");
    }
}

fn heading(input: &StoryInput<'_>, shown: &Shown, paint: &Paint, out: &mut String) {
    for part in wrapped(input.title, width()) {
        let _ = writeln!(out, "{}", paint.bold(&part));
    }
    if !asks(input) {
        about(input, out);
    }
    let mut rules = input.rules.clone();
    for Decided { rule, value } in input.recorder.decided().iter().filter(|decided| names(input, decided)) {
        if !rules.iter().any(|(name, _)| name == rule) {
            rules.push(((*rule).to_owned(), (*value).to_owned()));
        }
    }
    let mut line = format!("Kafka {}", input.era);
    let indent = line.len();
    let room = if rules.is_empty() { "" } else { "   release-specific rules:" };
    line.push_str(room);
    for (rule, value) in rules {
        let next = format!("  {rule}: {value}");
        if line.chars().count() + next.chars().count() > width() {
            let _ = writeln!(out, "{line}");
            line = format!("{:indent$} ", "");
        }
        line.push_str(&next);
    }
    let _ = writeln!(out, "{line}");
    let set = (!input.set.is_empty()).then(|| format!("set: {}", input.set.join("   ")));
    for line in set.iter().chain(&input.otherwise) {
        for part in wrapped(line, width() - indent - 3) {
            let _ = writeln!(out, "{:indent$}   {part}", "");
        }
    }
    if input.recorder.is_live() {
        let _ = writeln!(out, "{}\n", paint.dim("each broker is  · running  # down  z paused"));
        return;
    }
    let partitions = input.nodes.control_plane().partitions();
    let running_broker_legend = match partitions.len() {
        1 => "L leader  f follower  · neither",
        _ if counts_internal_topics(&partitions) => "0-9 is the broker's leader count",
        _ => "0-9 is the broker's leader count without internal topics",
    };
    let of_brokers = format!("{running_broker_legend}  # down  z paused");
    let of_logs = "logs show value@leader-epoch; | is the high watermark";
    let is_wide = of_brokers.chars().count() + of_logs.len() + 8 <= width();
    let between = if is_wide { "        " } else { "\n" };
    for part in format!("{of_brokers}{between}{of_logs}").lines() {
        let _ = writeln!(out, "{}", paint.dim(part));
    }
    let legend = legend(input, shown);
    if !legend.is_empty() {
        let _ = writeln!(out, "{}", paint.dim(&legend.join("  ")));
    }
    let _ = writeln!(out);
}

/// Returns the legend for the symbols that occur in the printed replica logs.
fn legend(input: &StoryInput<'_>, shown: &Shown) -> Vec<&'static str> {
    let entries = input.recorder.entries();
    let cells = shown.tables.iter().flat_map(|place| match &entries[*place] {
        Entry::Table { rows, .. } => rows.iter().flat_map(|row| row[3].split_whitespace()).collect(),
        _ => Vec::new(),
    });
    let cells: Vec<&str> = cells.collect();
    let has = |is: &dyn Fn(&str) -> bool| cells.iter().any(|cell| is(cell));
    let mut legend = Vec::new();
    if has(&|cell| cell.starts_with('#')) {
        legend.push("#12 stands for the record at offset 12");
    }
    if has(&|cell| cell == LAST_STABLE) {
        legend.push("~ is the last stable offset: read_committed consumers stop there");
    }
    if has(&|cell| cell == "…") {
        legend.push("… earlier records are not shown");
    }
    if has(&|cell| cell == "?") {
        legend.push("? means the log is unknown until broker restart");
    }
    if has(&|cell| cell.ends_with('!')) {
        legend.push("! marks a batch that fails its CRC check");
    }
    legend
}

/// Writes text that the scenario's author addressed to the reader. The prefix is `»` for a remark, `?` for a question
/// and `!` for an answer.
pub fn words(voice: Voice, text: &str, indent: usize, paint: &Paint, out: &mut String) {
    let (mark, code) = match voice {
        Voice::Says => ("»", ""),
        Voice::Asks => ("?", "1;35"),
        Voice::Answers => ("!", "1;32"),
    };
    for (index, part) in wrapped(text, width() - indent - 2).iter().enumerate() {
        let line = format!("{} {part}", if index == 0 { mark } else { " " });
        let line = if code.is_empty() { line } else { paint.wrap(code, &line) };
        let _ = writeln!(out, "{:indent$}{line}", "");
    }
}

fn print_line(
    line: &Line,
    text: &str,
    decided: Option<Decided>,
    is_later: bool,
    columns: &Columns,
    paint: &Paint,
    out: &mut String,
) {
    let indent = columns.text();
    let rule = decided.map(|Decided { rule, value }| format!("rule {rule}: {value}"));
    let mut parts = wrapped(text, width().saturating_sub(indent));
    let head = columns.beside(line, is_later);
    let first = parts.remove(0);
    let used = head.chars().count() + first.chars().count();
    let rule = match rule {
        None => String::new(),
        Some(rule) if used + 3 + rule.chars().count() <= width() => {
            let gap = (width() - used - rule.chars().count()).max(3);
            format!("{:gap$}{}", "", paint.dim(&rule))
        }
        Some(rule) => {
            parts.push(format!("({rule})"));
            String::new()
        }
    };
    let _ = writeln!(out, "{head}{}{rule}", paint.highlight_capitals(&first));
    for part in parts {
        let _ = writeln!(out, "{:indent$}{}", "", paint.highlight_capitals(&part));
    }
}

/// Writes the table of a partition's replicas.
pub fn table(rows: &[[String; 4]], indent: usize, paint: &Paint, out: &mut String) {
    let widest = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let (broker_width, role_width, epoch_width) = (widest(0), widest(1), widest(2));
    for [broker, role, epoch, log] in rows {
        let row = " ".repeat(indent)
            + &format!("{broker:<broker_width$}  {role:<role_width$}  {epoch:<epoch_width$}  {log}");
        let row: String = row.chars().take(width() + 2).collect();
        let _ = writeln!(out, "{}", paint.wrap("36", row.trim_end()));
    }
}

fn violated(at: Time, property: &str, report: &[String], columns: &Columns, paint: &Paint, out: &mut String) {
    let _ = writeln!(out, "{}{}", columns.at(at.millis()), paint.red(&format!("VIOLATED {property}")));
    for line in report {
        for part in wrapped(line, width() - 8) {
            let _ = writeln!(out, "        {part}");
        }
    }
}
