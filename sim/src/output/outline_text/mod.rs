//! Prints the outline of a run, which is what `trial run` shows by default: the faults, what each caused, the recovery
//! and a summary.
//!
//! The simulator has recorded every event. `lines` divides them by step, `likeness` decides which of them share a line,
//! and `wording` writes that line.

mod likeness;
mod lines;
mod summary;
mod wording;

use super::{run_report, setup};
use kafka::era::Era;
use lines::Line;
use serde_json::{Value, json};
use simulator::base::layout::{counted, page, wrapped};
use simulator::language::check::validate::ValidScenario;
use simulator::runner::{Aborted, RunResult};
use simulator::simulation::World;
use simulator::story::entry::Voice;
use simulator::story::paint::Paint;
use simulator::story::rendering::{table, words};

/// The width of the column of times. It grows for a run of more than 999 s.
const TIME_WIDTH: usize = 6;

/// The most characters of a subject that the column of subjects makes room for.
const WIDEST_SUBJECT: usize = 16;

/// The most characters of a scenario's `about` that an outline has, unless its first paragraph is longer.
const LONGEST_ABOUT: usize = 640;

/// Returns the outline of a run.
pub fn text(ready: &ValidScenario, result: &RunResult, color: bool) -> String {
    let mut printer = Printer::new(color);
    let lines = lines::of(&result.world);
    // The description could reveal the answer to a question.
    let asks = lines.iter().any(|line| matches!(line, Line::Words { voice: Voice::Asks, .. }));
    printer.heading(ready, &result.era);
    if !asks {
        printer.about(ready);
    }
    printer.lines(&lines, &result.world);
    printer.text.push('\n');
    for line in summary::lines(result) {
        printer.paragraph("", &line, 2, Paint::plain);
    }
    if asks {
        printer.about(ready);
    }
    if let Some(lesson) = run_report::lesson(ready, result) {
        printer.paragraph("", lesson, 0, Paint::bold);
    }
    printer.text
}

/// Returns the outline of a run up to the step that could not be executed.
pub fn text_so_far(ready: &ValidScenario, aborted: &Aborted, color: bool) -> String {
    let mut printer = Printer::new(color);
    printer.heading(ready, &aborted.era);
    printer.lines(&lines::of(&aborted.world), &aborted.world);
    printer.text
}

/// Returns the lines of an outline as JSON, without its heading and its summary.
pub fn json(result: &RunResult) -> Value {
    let in_json = |line: Line<'_>| match line {
        Line::Step { at, text } => json!({ "kind": "step", "at_ms": at.millis(), "text": text }),
        Line::Words { voice: Voice::Says, text } => json!({ "kind": "remark", "text": text }),
        Line::Words { voice: Voice::Asks, text } => json!({ "kind": "question", "text": text }),
        Line::Words { voice: Voice::Answers, text } => json!({ "kind": "answer", "text": text }),
        Line::Table { partition, rows } => {
            json!({ "kind": "table", "partition": partition.to_string(), "rows": rows })
        }
        Line::Violated { at, property, report, further } => json!({
            "kind": "violation",
            "at_ms": at.millis(),
            "property": property,
            "text": report.join(" "),
            "further_violations": further,
        }),
        Line::Omitted { events } => json!({ "kind": "omitted", "events": events }),
        Line::Events { at, subject, text } => {
            json!({ "kind": "events", "at_ms": at.millis(), "subject": subject, "text": text })
        }
    };
    lines::of(&result.world).into_iter().map(in_json).collect()
}

struct Printer {
    text: String,
    paint: Paint,
    width: usize,
}

impl Printer {
    fn new(color: bool) -> Printer {
        Printer { text: String::new(), paint: Paint { color }, width: page() - 2 }
    }

    /// Writes `head` and then `body`, which is wrapped. Further lines are indented by the width of `head` and `hang`.
    fn paragraph(&mut self, head: &str, body: &str, hang: usize, style: fn(&Paint, &str) -> String) {
        let indent = head.chars().count() + hang;
        for (index, part) in wrapped(body, self.width.saturating_sub(indent)).iter().enumerate() {
            let start = if index == 0 { head.to_owned() } else { " ".repeat(indent) };
            self.text += &format!("{start}{}\n", style(&self.paint, part));
        }
    }

    fn heading(&mut self, ready: &ValidScenario, era: &Era) {
        self.paragraph("", &ready.scenario().title, 0, Paint::bold);
        self.paragraph("", &format!("Kafka {era}: {}", setup::describe(ready, era)), 2, Paint::plain);
        let mut overrides = ready.set.clone();
        for (rule, value) in run_report::overridden_rules(era) {
            overrides.push(format!("rule {rule}={value}"));
        }
        if !overrides.is_empty() {
            self.paragraph("", &format!("overridden: {}", overrides.join(", ")), 2, Paint::plain);
        }
    }

    fn about(&mut self, ready: &ValidScenario) {
        let mut length = 0;
        for (index, paragraph) in paragraphs(&ready.scenario().about).iter().enumerate() {
            length += paragraph.chars().count();
            if index > 0 && length > LONGEST_ABOUT {
                self.paragraph(
                    "",
                    "… `--zoom story` prints the rest of the file's `about`.",
                    0,
                    Paint::plain,
                );
                return;
            }
            self.paragraph("", paragraph, 0, Paint::plain);
        }
    }

    fn lines(&mut self, lines: &[Line<'_>], world: &World) {
        let time_width = world.now().millis().to_string().len().max(TIME_WIDTH);
        let mut subject_width = 0;
        for line in lines {
            if let Line::Events { subject, .. } = line {
                subject_width = subject.chars().count().min(WIDEST_SUBJECT).max(subject_width);
            }
        }
        let has_several_partitions = lines::has_several_partitions(world);
        self.text += &format!("{}\n", self.paint.dim(&format!("{:>time_width$}", "ms")));
        for line in lines {
            match line {
                Line::Step { at, text } => {
                    self.paragraph(&format!("{:>time_width$} ── ", at.millis()), text, 0, Paint::blue);
                }
                Line::Words { voice, text } => {
                    words(*voice, text, time_width + 2, &self.paint, &mut self.text)
                }
                Line::Table { partition, rows } => {
                    let indent = time_width + 4;
                    if has_several_partitions {
                        self.text += &format!("{:indent$}the logs of {partition}:\n", "");
                    }
                    table(rows, indent, &self.paint, &mut self.text);
                }
                Line::Violated { at, property, report, further } => {
                    let further = match further {
                        0 => String::new(),
                        _ => format!(" (the first of {} violations)", further + 1),
                    };
                    let text = format!("VIOLATED {property}{further}: {}", report.join(" "));
                    self.paragraph(&format!("{:>time_width$}    ", at.millis()), &text, 2, Paint::red);
                }
                Line::Omitted { events } => {
                    let text =
                        format!("… and {} that `--zoom story` shows", counted(*events, "event", "events"));
                    self.paragraph(&" ".repeat(time_width + 4), &text, 0, Paint::dim);
                }
                Line::Events { at, subject, text } => {
                    let head = format!("{:>time_width$}    {subject:<subject_width$}  ", at.millis());
                    self.paragraph(&head, text, 0, Paint::highlight_capitals);
                }
            }
        }
    }
}

/// Joins the lines that an author has broken within a sentence, so that they can be wrapped to any width.
fn paragraphs(lines: &[String]) -> Vec<String> {
    let mut paragraphs: Vec<String> = Vec::new();
    for line in lines {
        match paragraphs.last_mut() {
            Some(open) if !open.ends_with(['.', '?', '!']) && !line.starts_with([' ', '-']) => {
                *open += &format!(" {line}")
            }
            _ => paragraphs.push(line.clone()),
        }
    }
    paragraphs
}
