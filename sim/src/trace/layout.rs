//! Text in lines and columns, for stories and tables: nothing is wider than a page, and nothing commands a terminal.

use std::borrow::Cow;
use std::sync::OnceLock;

/// No line is wider.
pub const PAGE: usize = 120;
/// Whoever has a narrower terminal has to turn it.
const NARROWEST_PAGE: usize = 80;

static NARROWER: OnceLock<usize> = OnceLock::new();

/// A terminal has so many columns: from now on no line is wider, in this process.
pub fn fit_into(columns: usize) {
    // Who says it first knows best.
    let _ = NARROWER.set(columns.clamp(NARROWEST_PAGE, PAGE));
}

/// How wide a page is here.
pub fn page() -> usize {
    NARROWER.get().copied().unwrap_or(PAGE)
}

/// A column that can be broken keeps at least this.
const NARROWEST: usize = 24;

/// Longer lists are cut.
const LONGEST_LIST: usize = 12;
/// So many of a list that is cut are named.
const NAMED: usize = 6;

/// A list, for people: of a long one the first few, and how many more there are.
pub fn few<T: AsRef<str>>(all: &[T], separator: &str) -> String {
    let join = |some: &[T]| some.iter().map(T::as_ref).collect::<Vec<_>>().join(separator);
    match all.len() {
        0..=LONGEST_LIST => join(all),
        many => format!("{} and {} more", join(&all[..NAMED]), many - NAMED),
    }
}

/// Text of somebody else with nothing in it that a terminal would obey, or that would change how other text is read: such
/// characters are shown as JSON writes them, a new line and a tab as a space.
pub fn harmless(text: &str) -> Cow<'_, str> {
    if !text.chars().any(commands) {
        return Cow::Borrowed(text);
    }
    let shown = |c: char| match c {
        '\n' | '\t' => " ".to_owned(),
        c if commands(c) => format!("\\u{:04x}", u32::from(c)),
        c => c.to_string(),
    };
    Cow::Owned(text.chars().map(shown).collect())
}

/// Whether a character tells a terminal to do something, or turns the direction of what follows.
fn commands(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// The same for a whole page of ours: lines end, and with `color` some of it is coloured.
pub fn harmless_page(text: &str, color: bool) -> Cow<'_, str> {
    if !text.chars().any(|c| c != '\n' && c != '\t' && commands(c)) {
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

/// How long the command is that a text begins with, if all it does is to colour.
fn length_of_color(text: &str) -> usize {
    let Some(command) = text.strip_prefix("\x1b[") else { return 0 };
    let numbers = command.len() - command.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').len();
    if command[numbers..].starts_with('m') { 2 + numbers + 1 } else { 0 }
}

/// Text in lines of at most `width` characters, broken at spaces, all indented as the first is.
pub fn wrapped(text: &str, width: usize) -> Vec<String> {
    let (text, width) = (harmless(text), width.min(page()));
    let indent = " ".repeat(text.len() - text.trim_start_matches(' ').len());
    let mut lines = vec![indent.clone()];
    for word in text[indent.len()..].split(' ') {
        let last = lines.last_mut().expect("there is always one");
        if *last != indent && last.chars().count() + 1 + word.chars().count() > width {
            lines.push(format!("{indent}{word}"));
        } else {
            if *last != indent {
                last.push(' ');
            }
            last.push_str(word);
        }
    }
    lines
}

/// The same in as few lines, all about equally long: no line is left with a word or two.
pub fn balanced(text: &str, width: usize) -> Vec<String> {
    let lines = wrapped(text, width);
    let narrower = |narrow: usize| wrapped(text, narrow);
    let fits = |narrow: &usize| narrower(*narrow).len() == lines.len();
    let narrowest = (width * 2 / 3..width).find(fits);
    narrowest.map_or(lines.clone(), narrower)
}

/// Rows with their columns aligned, two spaces between them, at most a page wide: cells of the `flexible` columns are
/// broken at spaces, those of the first named most.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_at_spaces_and_nothing_is_lost() {
        let text = "one two three fourteen five";
        let lines = wrapped(text, 9);
        assert_eq!(lines, ["one two", "three", "fourteen", "five"]);
        assert_eq!(lines.join(" "), text);
        assert_eq!(wrapped("one two six three on", 17), ["one two six three", "on"]);
        assert_eq!(balanced("one two six three on", 17), ["one two six", "three on"]);
        assert_eq!(balanced("one two", 17), ["one two"]);
        assert_eq!(wrapped("", 5), [""]);
        assert_eq!(wrapped("  one two", 6), ["  one", "  two"]);
    }

    #[test]
    fn text_of_others_commands_no_terminal() {
        assert_eq!(harmless("größte €, 订单"), "größte €, 订单");
        assert_eq!(harmless("a\x1b[2Jb\nc\u{9b}d\u{202e}e"), "a\\u001b[2Jb c\\u009bd\\u202ee");
        assert_eq!(wrapped("clear\x1b[2J me", 80), ["clear\\u001b[2J me"]);
        let page = "\x1b[1;31mred\x1b[0m\nand\x1b[2J\x1b]0;title\x07";
        assert_eq!(harmless_page(page, true), "\x1b[1;31mred\x1b[0m\nand\\u001b[2J\\u001b]0;title\\u0007");
        assert_eq!(harmless_page(page, false).matches('\x1b').count(), 0);
    }

    #[test]
    fn a_long_list_is_cut() {
        let names: Vec<String> = (0..20).map(|number| format!("t-{number}")).collect();
        assert_eq!(few(&names[..3], " "), "t-0 t-1 t-2");
        assert_eq!(few(&names, ", "), "t-0, t-1, t-2, t-3, t-4, t-5 and 14 more");
    }

    #[test]
    fn columns_are_aligned_and_lines_end_with_text() {
        let rows = [vec!["a".to_owned(), "bb".to_owned()], vec!["ccc".to_owned(), String::new()]];
        assert_eq!(table(&rows, &[]), "a    bb\nccc\n");
    }

    #[test]
    fn a_table_is_no_wider_than_a_page_where_cells_can_be_broken() {
        let long = "word ".repeat(60).trim_end().to_owned();
        let rows = [vec!["a".to_owned(), long.clone(), long.clone(), "end".to_owned()]];
        let text = table(&rows, &[1, 2]);
        assert!(text.lines().all(|line| line.chars().count() <= PAGE), "{text}");
        assert_eq!(text.matches("word").count(), 120);
        assert!(text.lines().next().is_some_and(|line| line.ends_with("end")), "{text}");
    }
}
