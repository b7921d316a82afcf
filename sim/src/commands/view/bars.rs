//! Renders the results of `trial sweep` as an HTML page. For each value of the varied setting, the page has bars that
//! show what happened to the records and how long clients waited.

use super::page::{escaped, filled};
use crate::output::sweep::Row;
use kafka::time::Micros;
use simulator::simulation::figures::{Experience, Figures};

const PAGE: &str = include_str!("../../../page/sweep.html");

/// The first line of every HTML page that `trial sweep` writes. It marks the file as written by Trial.
pub const MARK: &str = "<!doctype html><!-- written by trial sweep -->";

/// A function that reads one duration, such as the longest time without a leader, from the statistics of a run.
type Span = fn(&Figures) -> Micros;

/// The durations that the HTML page of `trial sweep` draws as bars for each run. Each entry has a label, and a function
/// that reads the duration from the run's statistics.
const TIMES: [(&str, Span); 2] = [
    ("longest time without a leader", Figures::leaderless),
    ("longest wait for a response", Figures::waited),
];

/// Renders the results of `trial sweep` as an HTML page. `about` names the file, release and seed.
pub fn page(title: &str, about: &str, rows: &[Row]) -> String {
    let longest = |of: Span| rows.iter().filter_map(Row::figures).map(|(figures, _)| of(figures)).max();
    let mut text = String::new();
    for row in rows {
        text += &format!("<section>\n<h2>{}</h2>\n", escaped(&row.name()));
        if let Some((figures, experience)) = row.figures() {
            text += &records(figures, experience);
            for (name, of) in TIMES {
                text += &time(name, of(figures), longest(of).unwrap_or(Micros(0)));
            }
        }
        text += &format!("<p>{}</p>\n</section>\n", escaped(row.verdict()));
    }
    let parts = [
        ("{{title}}", escaped(title)),
        ("{{title}}", escaped(title)),
        ("{{about}}", escaped(about)),
        ("{{rows}}", text),
    ];
    filled(MARK, PAGE, &parts)
}

/// Renders a bar of all records, divided into kept, lost, failed and unanswered.
fn records(figures: &Figures, experience: &Experience) -> String {
    let parts = [
        ("kept", figures.written.saturating_sub(figures.lost)),
        ("lost", figures.lost),
        ("failed", figures.failed()),
        ("unanswered", experience.stuck.unanswered + experience.stuck.never_sent),
    ];
    let parts = parts.into_iter().filter(|(_, count)| *count > 0);
    let spans = parts
        .clone()
        .map(|(name, count)| format!("<span class=\"{name}\" style=\"flex-grow:{count}\"></span>"));
    let words: Vec<String> =
        parts.clone().map(|(name, count)| format!("<b class=\"{name}\">{count}</b> {name}")).collect();
    let words = if words.is_empty() { "no records were sent".to_owned() } else { words.join(", ") };
    format!(
        "<div><small>records</small><div class=\"bar\">{}</div><small>{words}</small></div>\n",
        spans.collect::<String>()
    )
}

/// Renders a bar for a duration, scaled to the longest duration of all runs.
fn time(name: &str, time: Micros, longest: Micros) -> String {
    let tenths = (time.0 * 1000).checked_div(longest.0).unwrap_or(0);
    let (whole, tenth) = (tenths / 10, tenths % 10);
    let span = format!("<span class=\"time\" style=\"width:{whole}.{tenth}%\"></span>");
    let (span, millis) = (if time == Micros::ZERO { "" } else { &span }, time.millis());
    format!("<div><small>{name}</small><div class=\"bar\">{span}</div><small>{millis} ms</small></div>\n")
}
