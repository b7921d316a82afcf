//! Writes tables as Markdown and as CSV, so that the text in their cells stays text.

use simulator::base::layout::{harmless, markdown_table};

/// Escapes the characters that Markdown or embedded HTML would interpret.
pub fn markdown_text(text: &str) -> String {
    let mut escaped = String::new();
    for character in harmless(text).chars() {
        if r"\`*_[]<>|&~#$".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

/// Formats a command as a Markdown code span that is safe in a table cell.
pub fn markdown_code(text: &str) -> String {
    let longest_run = text.split(|character| character != '`').map(str::len).max().unwrap_or(0);
    let (fence, space) = ("`".repeat(longest_run + 1), if longest_run > 0 { " " } else { "" });
    format!("{fence}{space}{}{space}{fence}", harmless(text).replace('|', "\\|"))
}

/// Formats a Markdown table from cells of plain text. The first row has the column headings.
pub fn markdown(rows: &[Vec<String>]) -> String {
    let escaped = |row: &Vec<String>| row.iter().map(|cell| markdown_text(cell)).collect();
    markdown_table(&rows.iter().map(escaped).collect::<Vec<_>>())
}

/// Formats rows as CSV. A cell that a spreadsheet would run as a formula gets a leading apostrophe.
pub fn csv(rows: &[Vec<String>]) -> String {
    let cell = |cell: &String| {
        let text = harmless(cell);
        let is_formula = text.trim_start().starts_with(['=', '+', '-', '@']) && text.parse::<i64>().is_err();
        format!("{}{text}", if is_formula { "'" } else { "" })
    };
    let mut writer = csv::Writer::from_writer(Vec::new());
    for row in rows {
        writer.write_record(row.iter().map(cell)).expect("all rows have the same number of cells");
    }
    let bytes = writer.into_inner().expect("writing to memory does not fail");
    String::from_utf8(bytes).expect("the cells are text")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(cells: &[&str]) -> Vec<Vec<String>> {
        vec![cells.iter().map(|cell| (*cell).to_owned()).collect()]
    }

    #[test]
    fn markup_in_a_markdown_cell_stays_text() {
        let table = markdown(&rows(&["a|b\nc", "<img src=x> [x](y) *z*", "\u{1b}"]));
        assert_eq!(
            table,
            "| a\\|b c | \\<img src=x\\> \\[x\\](y) \\*z\\* | \\\\u001b |\n| --- | --- | --- |\n"
        );
    }

    #[test]
    fn a_formula_in_a_csv_cell_stays_text_and_a_negative_number_stays_a_number() {
        assert_eq!(
            csv(&rows(&["=1+1", " @x", "-1", "-1+A1", "a,\"b\"\n"])),
            "'=1+1,' @x,-1,'-1+A1,\"a,\"\"b\"\" \"\n"
        );
    }
}
