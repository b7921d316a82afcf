//! Text layout for terminal output: wraps text and tables to the page width, and escapes terminal control characters.

use kafka::time::Micros;
use std::borrow::Cow;
use std::sync::OnceLock;
use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};

/// The maximum width of an output line, in characters.
pub const PAGE: usize = 120;
/// The minimum page width. Output is not wrapped to fit terminals narrower than this.
const NARROWEST_PAGE: usize = 80;

static NARROWER: OnceLock<usize> = OnceLock::new();

/// Limits the page width to the terminal's `columns` for the rest of this process.
pub fn fit_into(columns: usize) {
    // The page width is set once per process, so later calls of this function have no effect.
    let _ = NARROWER.set(columns.clamp(NARROWEST_PAGE, PAGE));
}

/// Returns the page width for this process, in characters.
pub fn page() -> usize {
    NARROWER.get().copied().unwrap_or(PAGE)
}

/// The minimum width of a table column whose cells can be wrapped.
const NARROWEST: usize = 24;

/// Lists with more items than this are abbreviated.
const LONGEST_LIST: usize = 12;
/// The number of items that an abbreviated list shows.
const NAMED: usize = 6;

/// Joins a list for display. A long list is abbreviated to its first few items and the number of the rest.
pub fn few<T: AsRef<str>>(all: &[T], separator: &str) -> String {
    let join = |some: &[T]| some.iter().map(T::as_ref).collect::<Vec<_>>().join(separator);
    match all.len() {
        0..=LONGEST_LIST => join(all),
        many => {
            let (first_items, omitted_count) = (join(&all[..NAMED]), many - NAMED);
            format!("{first_items} and {omitted_count} more")
        }
    }
}

/// Joins a list for a sentence, as in "a, b and c". A long list is abbreviated as by [`few`].
pub fn enumerated<T: AsRef<str>>(all: &[T]) -> String {
    match all {
        [first @ .., last] if !first.is_empty() && all.len() <= LONGEST_LIST => {
            format!("{} and {}", few(first, ", "), last.as_ref())
        }
        _ => few(all, ", "),
    }
}

/// Escapes untrusted text for a terminal. Control characters and bidirectional overrides become JSON-style `\u001b`
/// escapes; newlines and tabs become spaces.
pub fn harmless(text: &str) -> Cow<'_, str> {
    if !text.chars().any(is_terminal_control) {
        return Cow::Borrowed(text);
    }
    let shown = |c: char| match c {
        '\n' | '\t' => " ".to_owned(),
        c if is_terminal_control(c) => format!("\\u{:04x}", u32::from(c)),
        c => c.to_string(),
    };
    Cow::Owned(text.chars().map(shown).collect())
}

/// Returns whether `c` is a terminal control character or changes the direction of the text after it.
fn is_terminal_control(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Like [`harmless`], but for a whole page of Trial's output: keeps newlines and tabs, and colour codes if `color` is
/// set.
pub fn harmless_page(text: &str, color: bool) -> Cow<'_, str> {
    if !text.chars().any(|c| c != '\n' && c != '\t' && is_terminal_control(c)) {
        return Cow::Borrowed(text);
    }
    let mut page = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        let ours = if color { length_of_color(rest) } else { 0 };
        let (taken, left) = rest.split_at(ours.max(c.len_utf8()));
        match ours > 0 || c == '\n' || c == '\t' {
            true => page.push_str(taken),
            false => page.push_str(&harmless(taken)),
        }
        rest = left;
    }
    Cow::Owned(page)
}

/// Returns the length of the ANSI colour sequence at the start of `text`, or 0 if there is none.
fn length_of_color(text: &str) -> usize {
    let Some(command) = text.strip_prefix("\x1b[") else { return 0 };
    let numbers = command.len() - command.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').len();
    if command[numbers..].starts_with('m') { 2 + numbers + 1 } else { 0 }
}

/// Wraps text at spaces into lines of at most `width` characters. Every line gets the indentation of the first.
pub fn wrapped(text: &str, width: usize) -> Vec<String> {
    let (text, width) = (harmless(text), width.min(page()));
    let words = text.trim_start_matches(' ');
    let indent = &text[..text.len() - words.len()];
    let options = Options::new(width)
        .initial_indent(indent)
        .subsequent_indent(indent)
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .wrap_algorithm(WrapAlgorithm::FirstFit);
    textwrap::wrap(words, options).into_iter().map(Cow::into_owned).collect()
}

/// Like [`wrapped`], but makes the lines about equally long, so that the last line is not just a word or two.
pub fn balanced(text: &str, width: usize) -> Vec<String> {
    let lines = wrapped(text, width);
    let narrower = |narrow: usize| wrapped(text, narrow);
    let fits = |narrow: &usize| narrower(*narrow).len() == lines.len();
    let narrowest = (width * 2 / 3..width).find(fits);
    narrowest.map_or(lines.clone(), narrower)
}

/// Formats rows as a table with aligned columns, two spaces apart. `flexible` lists the indexes of the columns whose
/// text may be wrapped. If the table is wider than the page, those columns are narrowed in the listed order.
pub fn table(rows: &[Vec<String>], flexible: &[usize]) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let cell = |row: &Vec<String>, column: usize| row.get(column).map_or(0, |cell| cell.chars().count());
    let mut widths: Vec<usize> =
        (0..columns).map(|column| rows.iter().map(|row| cell(row, column)).max().unwrap_or(0)).collect();
    for column in flexible.iter().filter(|column| **column < columns) {
        let total = widths.iter().sum::<usize>() + 2 * columns.saturating_sub(1);
        let width = &mut widths[*column];
        *width = (*width).min(width.saturating_sub(total.saturating_sub(page())).max(NARROWEST));
    }
    let mut text = String::new();
    for row in rows {
        let broken: Vec<Vec<String>> = row
            .iter()
            .enumerate()
            .map(|(column, cell)| match flexible.contains(&column) {
                true => wrapped(cell, widths[column]),
                false => vec![harmless(cell).into_owned()],
            })
            .collect();
        for number in 0..broken.iter().map(Vec::len).max().unwrap_or(0) {
            let part = |lines: &Vec<String>| lines.get(number).cloned().unwrap_or_default();
            let line: Vec<String> =
                broken.iter().zip(&widths).map(|(lines, width)| format!("{:<width$}", part(lines))).collect();
            text += line.join("  ").trim_end();
            text += "\n";
        }
    }
    text
}

/// Formats a number with its noun, such as `1 record` or `2 records`.
pub fn counted(number: u64, one: &str, several: &str) -> String {
    format!("{number} {}", if number == 1 { one } else { several })
}

/// Formats a range of offsets that includes both ends, such as `offset 3` or `offsets 3 to 5`.
pub fn offset_range(first: i64, last: i64) -> String {
    if first == last { format!("offset {first}") } else { format!("offsets {first} to {last}") }
}

/// Returns the first `most` characters of a text, followed by `…` if the text is longer.
pub fn abbreviated(text: &str, most: usize) -> Cow<'_, str> {
    match text.char_indices().nth(most) {
        Some((end, _)) => format!("{}…", &text[..end]).into(),
        None => text.into(),
    }
}

/// Formats a duration as a number of milliseconds, rounded to `decimals` (at most 3) decimals. Zero has no decimals.
pub fn milliseconds(span: Micros, decimals: u32) -> String {
    let (scale, width) = (10_u64.pow(decimals), decimals as usize);
    let unit = 1000 / scale;
    match (span.0 + unit / 2) / unit {
        rounded if rounded == 0 || decimals == 0 => rounded.to_string(),
        rounded => format!("{}.{:0width$}", rounded / scale, rounded % scale),
    }
}

/// Formats a Markdown table from cells that are already Markdown. The first row has the column headings.
pub fn markdown_table(rows: &[Vec<String>]) -> String {
    let mut lines: Vec<String> = rows.iter().map(|row| format!("| {} |\n", row.join(" | "))).collect();
    if let Some(head) = rows.first() {
        lines.insert(1, format!("|{}\n", " --- |".repeat(head.len())));
    }
    lines.concat()
}

/// Returns the line width for printing a run's events. It is slightly less than the page width, so that no terminal
/// wraps the lines.
pub(crate) fn width() -> usize {
    page() - 2
}

/// Returns at most `most` characters of a text that may come from a client, without control characters.
pub fn shortened(text: &str, most: usize) -> String {
    harmless(&abbreviated(text, most)).into_owned()
}
