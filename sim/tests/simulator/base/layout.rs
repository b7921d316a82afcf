//! Tests of `simulator::base::layout`.

use kafka::time::Micros;
use simulator::base::layout::{PAGE, balanced, few, harmless, harmless_page, milliseconds, table, wrapped};

#[test]
fn milliseconds_are_rounded_to_the_given_decimals() {
    let formatted = |decimals| [4, 5, 1_499, 1_995].map(|micros| milliseconds(Micros(micros), decimals));
    assert_eq!(formatted(0), ["0", "0", "1", "2"]);
    assert_eq!(formatted(2), ["0", "0.01", "1.50", "2.00"]);
}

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
fn control_characters_are_escaped() {
    assert_eq!(harmless("größte €, 订单"), "größte €, 订单");
    assert_eq!(harmless("a\x1b[2Jb\nc\u{9b}d\u{202e}e"), "a\\u001b[2Jb c\\u009bd\\u202ee");
    assert_eq!(wrapped("clear\x1b[2J me", 80), ["clear\\u001b[2J me"]);
    let page = "\x1b[1;31mred\x1b[0m\nand\x1b[2J\x1b]0;title\x07";
    assert_eq!(harmless_page(page, true), "\x1b[1;31mred\x1b[0m\nand\\u001b[2J\\u001b]0;title\\u0007");
    assert_eq!(harmless_page(page, false).matches('\x1b').count(), 0);
}

#[test]
fn a_long_list_is_abbreviated() {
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
