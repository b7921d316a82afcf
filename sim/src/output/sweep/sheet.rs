//! Lays out the table that compares runs with different settings. This module chooses the columns that fit the page
//! width, and writes the footnotes below the table.

use super::columns::{COLUMNS, Column, Visibility};
use simulator::base::layout::{PAGE, page, table, wrapped};

/// A line of the table that compares runs with different settings.
pub(super) struct Line {
    /// The setting values of the runs that this line of the table describes. The strings are empty if the previous line
    /// already shows the same values.
    pub given: Vec<String>,
    /// The name of the statistic, such as `median`, if the line summarises runs with several seeds.
    pub label: Option<&'static str>,
    /// One table cell for each measurement in [`COLUMNS`], such as the number of lost records. `None` if the run was
    /// aborted.
    pub cells: Option<Vec<String>>,
    /// The text of the table cell that says whether every `expect` step of the scenario file was met.
    pub expected: String,
    /// The text of the table cell that shows the run's violated properties and lost records.
    pub verdict: String,
}

/// The maximum width that is reserved for each run's result when choosing which other columns fit in the table that
/// compares settings.
const VERDICT: usize = 24;
const EXPECTED_HEADING: &str = "as expected";
const NO_TROUBLE: &str = "0";

/// The choice of columns to show in the table that compares runs with different settings.
#[derive(Default)]
struct Choice<'a> {
    names: &'a [String],
    lines: &'a [Line],
    shown: Vec<usize>,
    /// The columns that have the same value for all compared settings. Each such value is printed once below the table,
    /// and its column is omitted.
    same: Vec<usize>,
    /// The columns that are omitted from the table that compares settings, because the table would be wider than the
    /// page.
    left_out: Vec<usize>,
    /// The value that all rows share in the `as expected` column, which says whether a run met the scenario's
    /// expectations. This field is set only if the column does not fit in the table. The value is then printed below
    /// the table.
    all_expected: Option<String>,
}

impl Choice<'_> {
    /// Returns the cells of one column in the table that compares settings, as `(row label, cell text)` pairs. Only a
    /// row that summarises runs with several seeds has a label, such as `median`.
    fn cells(&self, column: usize) -> impl Iterator<Item = (Option<&'static str>, &str)> {
        self.lines.iter().filter_map(move |line| Some((line.label, line.cells.as_ref()?[column].as_str())))
    }

    /// Returns whether a column of the table has the same value for all compared settings.
    fn is_same(&self, column: usize) -> bool {
        let first = |label| self.cells(column).find(|(of, _)| *of == label).map(|(_, cell)| cell);
        self.cells(column).all(|(label, cell)| first(label) == Some(cell))
    }

    /// Returns whether a column's statistic is zero or was not measured in every row of the table that compares
    /// settings.
    fn is_empty(&self, column: usize) -> bool {
        self.cells(column).all(|(_, cell)| cell == NO_TROUBLE || cell == "-")
    }

    fn rows(&self) -> Vec<Vec<String>> {
        let is_labelled = self.lines.iter().any(|line| line.label.is_some());
        let mut head = self.names.to_vec();
        head.extend(is_labelled.then(String::new));
        head.extend(self.shown.iter().map(|column| COLUMNS[*column].head.to_owned()));
        let says_expected = self.all_expected.is_none();
        head.extend(says_expected.then(|| EXPECTED_HEADING.to_owned()));
        head.push("verdict".to_owned());
        let row = |line: &Line| {
            let mut row = line.given.clone();
            row.extend(is_labelled.then(|| line.label.unwrap_or_default().to_owned()));
            let cell =
                |column: &usize| line.cells.as_ref().map_or(String::new(), |cells| cells[*column].clone());
            row.extend(self.shown.iter().map(cell));
            row.extend(says_expected.then(|| line.expected.clone()));
            row.push(line.verdict.clone());
            row
        };
        std::iter::once(head).chain(self.lines.iter().map(row)).collect()
    }

    /// The table's `as expected` column says whether a run met the expectations of the scenario file. Returns that
    /// column's value if it is the same in every row.
    fn expected(&self) -> Option<String> {
        let mut all = self.lines.iter().map(|line| &line.expected).filter(|expected| !expected.is_empty());
        let first = all.next()?;
        all.all(|other| other == first).then(|| first.clone())
    }

    /// Returns the minimum width, in characters, that the table comparing settings needs for the currently chosen
    /// columns.
    fn width(&self) -> usize {
        let rows = self.rows();
        let last = rows[0].len() - 1;
        let widest = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
        (0..last).map(|column| widest(column) + 2).sum::<usize>() + widest(last).min(VERDICT)
    }

    /// Removes columns until the table that compares settings fits the page. The order of removal is:
    ///
    /// 1. Columns whose values are all zero or not measured.
    /// 2. Minor statistics that are the same in every row.
    /// 3. Minor statistics that differ between rows.
    ///
    /// A statistic that matters most to clients, such as lost records, is removed only if it is the same in every row.
    fn fit(&mut self) {
        while self.width() > page() {
            let last = |is: &dyn Fn(usize) -> bool| self.shown.iter().rposition(|column| is(*column));
            let empty = last(&|column| self.is_same(column) && self.is_empty(column));
            let is_damage = |column: usize| {
                matches!(COLUMNS[column].visibility, Visibility::Always | Visibility::WithMachines)
            };
            let detail = || last(&|column| COLUMNS[column].visibility == Visibility::IfDifferent);
            let place = empty.or_else(|| last(&|column| self.is_same(column) && !is_damage(column)));
            let place =
                place.or_else(|| detail().is_none().then(|| last(&|column| self.is_same(column))).flatten());
            match (place, place.is_none().then(detail).flatten()) {
                (Some(place), _) => {
                    let column = self.shown.remove(place);
                    self.same.push(column);
                }
                (None, _) if self.all_expected.is_none() && self.expected().is_some() => {
                    self.all_expected = self.expected();
                }
                (None, Some(place)) => {
                    let column = self.shown.remove(place);
                    self.left_out.push(column);
                }
                (None, None) => return,
            }
        }
    }

    /// Lists the columns that `is_listed` selects among those with one value, each with that value.
    fn constants(&self, is_listed: impl Fn(&Column) -> bool) -> Option<String> {
        let mut same = self.same.clone();
        same.sort_unstable();
        let of_all = same.iter().filter(|column| is_listed(&COLUMNS[**column])).filter_map(|column| {
            let (_, cell) = self.cells(*column).next()?;
            Some(format!("{} {cell}", COLUMNS[*column].head))
        });
        let expected = self.all_expected.iter().map(|expected| format!("{EXPECTED_HEADING} {expected}"));
        let of_all: Vec<String> = of_all.chain(expected).collect();
        (!of_all.is_empty()).then(|| format!("The same in every row: {}.", of_all.join(", ")))
    }

    /// Returns the note below the table in a terminal: the damage that all rows share, and what did not fit.
    fn short_note(&self) -> String {
        let mut left_out = self.left_out.clone();
        left_out.sort_unstable();
        let left_out = Vec::from_iter(left_out.iter().map(|column| COLUMNS[*column].head));
        let sentences = [
            self.constants(|column| column.visibility != Visibility::IfDifferent),
            (!left_out.is_empty()).then(|| format!("No room for: {}.", left_out.join(", "))),
            Some("Times are in ms. `--format markdown` has all columns, and explains them.".to_owned()),
        ];
        Vec::from_iter(sentences.into_iter().flatten()).join(" ")
    }

    /// Returns the footnotes of the table without a limit on its width. They explain the columns.
    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::from_iter(self.constants(|_| true));
        let explained = |column: &&Column| !column.means.is_empty();
        let shown = self.shown.iter().map(|column| &COLUMNS[*column]).filter(explained);
        let mut means: Vec<String> =
            shown.map(|column| format!("{}: {}", column.head, column.means)).collect();
        means.push(format!("{EXPECTED_HEADING}: whether every `expect` step of the scenario file succeeded"));
        let column_explanations = means.join("; ");
        notes.push(format!("Times are in ms. {column_explanations}."));
        notes
    }
}

/// The table that compares runs with different settings.
pub struct Sheet {
    /// The names of the varied settings.
    pub(super) names: Vec<String>,
    pub(super) lines: Vec<Line>,
    /// The report on the scenario's expectations that some runs did not meet.
    pub(super) missed: String,
}

impl Sheet {
    /// Formats the table for the page, followed by a note about the columns that it lacks, and the missed expectations.
    pub fn text(&self) -> String {
        let mut choice = choose(self);
        choice.fit();
        let rows = choice.rows();
        let mut text = table(&rows, &[rows[0].len() - 1]);
        text.extend(wrapped(&choice.short_note(), PAGE).iter().map(|line| format!("{line}\n")));
        text + &self.missed
    }

    /// Returns the rows without a limit on their width, and the notes below them.
    pub fn in_full(&self) -> (Vec<Vec<String>>, Vec<String>) {
        let choice = choose(self);
        (choice.rows(), choice.notes())
    }
}

/// Chooses the columns by their values.
fn choose(sheet: &Sheet) -> Choice<'_> {
    let mut choice = Choice { names: &sheet.names, lines: &sheet.lines, ..Choice::default() };
    for (place, column) in COLUMNS.iter().enumerate() {
        match column.visibility {
            Visibility::Always => choice.shown.push(place),
            Visibility::IfDifferent if choice.is_same(place) => choice.same.push(place),
            Visibility::IfDifferent => choice.shown.push(place),
            Visibility::IfNonZero if choice.is_empty(place) => {}
            Visibility::IfNonZero => choice.shown.push(place),
            Visibility::WithMachines if choice.cells(place).all(|(_, cell)| cell == "-") => {}
            Visibility::WithMachines => choice.shown.push(place),
        }
    }
    choice
}
