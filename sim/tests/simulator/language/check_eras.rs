//! Tests of `simulator::language::check::eras`.

use simulator::language::check::eras::{Override, override_rules, read};

#[test]
fn a_rule_cannot_be_set_twice() {
    let rules = |values: &[&str]| -> Vec<Override> {
        values.iter().map(|value| ("truncation".to_owned(), (*value).to_owned())).collect()
    };
    let mut era = read("2.8").unwrap();
    assert!(override_rules(&mut era, &rules(&["to-epoch-end"])).is_ok());
    for second in ["to-high-watermark", "to-epoch-end"] {
        let (index, problem) =
            override_rules(&mut era, &rules(&["to-epoch-end", second])).expect_err("the rule is set twice");
        assert_eq!(index, 1);
        let said = format!("rule `truncation` is set twice: `to-epoch-end` and `{second}`");
        assert_eq!(problem.what, said);
    }
}

#[test]
fn an_unknown_era_lists_all_releases() {
    let problem = read("7.7").unwrap_err();
    assert!(problem.help.last().unwrap().contains("\n  2.8     2.8.0 2.8.1 2.8.2"));
    assert!(problem.help.last().unwrap().contains("\n  4.0"));
    assert!(read("2.8.7").unwrap_err().help.is_empty());
    assert_eq!(read("2.0").unwrap().to_string(), "2.0.1");
}
