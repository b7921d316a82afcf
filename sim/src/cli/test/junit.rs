//! The JUnit report of `trial test`, with one test case for each seed.

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};
use simulator::scenarios::problem::Problem;
use std::path::Path;
use std::time::Duration;

/// The result of one seed. Its text has no control characters.
pub struct Case {
    pub seed: u64,
    pub took: Duration,
    pub is_ok: bool,
    pub headline: String,
    pub lines: Vec<String>,
}

/// Writes the report for the service `name`. `skipped` is the number of seeds that have not run.
pub fn write(path: &Path, name: &str, cases: &[Case], skipped: u64) -> Result<(), Problem> {
    let written = xml(name, cases, skipped).and_then(|xml| std::fs::write(path, xml));
    written.map_err(|error| Problem::new(format!("{} cannot be written: {error}", path.display())))
}

fn xml(name: &str, cases: &[Case], skipped: u64) -> std::io::Result<Vec<u8>> {
    let mut writer = Writer::new_with_indent(Vec::new(), b' ', 2);
    writer.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    let seconds = |time: Duration| format!("{}.{:03}", time.as_secs(), time.subsec_millis());
    // XML does not allow these two characters, even as references.
    let allowed = |text: &str| text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}");
    let totals = [
        ("name", format!("trial test {name}")),
        ("tests", (cases.len() + usize::from(skipped > 0)).to_string()),
        ("failures", cases.iter().filter(|case| !case.is_ok).count().to_string()),
        ("skipped", u8::from(skipped > 0).to_string()),
        ("time", seconds(cases.iter().map(|case| case.took).sum())),
    ];
    let write_cases = |writer: &mut Writer<Vec<u8>>| {
        for case in cases {
            let title = format!("seed {}", case.seed);
            let time = seconds(case.took);
            let text = allowed(&[std::slice::from_ref(&case.headline), &case.lines].concat().join("\n"));
            let element = writer.create_element("testcase").with_attributes([
                ("name", &*title),
                ("classname", name),
                ("time", &time),
            ]);
            element.write_inner_content(|writer| {
                let element = if case.is_ok {
                    writer.create_element("system-out")
                } else {
                    writer.create_element("failure").with_attribute(("message", &*allowed(&case.headline)))
                };
                element.write_text_content(BytesText::new(&text)).map(drop)
            })?;
        }
        if skipped > 0 {
            let title = format!("{skipped} more seeds");
            let element =
                writer.create_element("testcase").with_attributes([("name", &*title), ("classname", name)]);
            element.write_inner_content(|writer| writer.create_element("skipped").write_empty().map(drop))?;
        }
        Ok(())
    };
    writer.create_element("testsuites").write_inner_content(|writer| {
        let totals = totals.iter().map(|(key, value)| (*key, value.as_str()));
        writer.create_element("testsuite").with_attributes(totals).write_inner_content(write_cases).map(drop)
    })?;
    Ok([writer.into_inner(), vec![b'\n']].concat())
}
