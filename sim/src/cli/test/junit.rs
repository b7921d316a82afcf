//! The JUnit report of `trial test`, with one test case for each seed.

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};
use simulator::base::layout::harmless;
use simulator::language::syntax::problem::Problem;
use std::path::Path;
use std::time::Duration;

#[derive(Copy, Clone, PartialEq, Eq)]
pub enum Status {
    Passed,
    Failed,
    /// Trial itself has failed or was stopped, so that the exit code is neither 0 nor 1.
    Error,
    /// The case has not run, or has tested nothing.
    Skipped,
}

#[derive(Clone)]
pub struct JunitCase {
    pub name: String,
    pub took: Duration,
    pub status: Status,
    pub headline: String,
    pub lines: Vec<String>,
}

impl JunitCase {
    /// Returns a case that is not about one seed.
    pub fn other(name: String, status: Status, headline: String) -> JunitCase {
        JunitCase { name, took: Duration::ZERO, status, headline, lines: Vec::new() }
    }

    /// Returns the case for a search that has no result.
    pub fn error(headline: String) -> JunitCase {
        JunitCase::other("trial test".to_owned(), Status::Error, headline)
    }
}

/// Writes the report for the service `name`, and creates its directory. `summary` has lines about all cases.
pub fn write(path: &Path, name: &str, cases: &[JunitCase], summary: &[String]) -> Result<(), Problem> {
    let write = || {
        std::fs::create_dir_all(path.parent().unwrap_or(Path::new("")))?;
        std::fs::write(path, xml(name, cases, summary)?)
    };
    write().map_err(|error| Problem::new(format!("{} cannot be written: {error}", path.display())))
}

fn seconds(time: Duration) -> String {
    format!("{}.{:03}", time.as_secs(), time.subsec_millis())
}

/// Returns a line without the characters that XML does not allow, even as references.
fn allowed(line: &str) -> String {
    harmless(line).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

fn xml(name: &str, cases: &[JunitCase], summary: &[String]) -> std::io::Result<Vec<u8>> {
    let mut writer = Writer::new_with_indent(Vec::new(), ' ', 2);
    writer.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    let count = |status| cases.iter().filter(|case| case.status == status).count().to_string();
    let totals = [
        ("name", format!("trial test {name}")),
        ("tests", cases.len().to_string()),
        ("failures", count(Status::Failed)),
        ("errors", count(Status::Error)),
        ("skipped", count(Status::Skipped)),
        ("time", seconds(cases.iter().map(|case| case.took).sum())),
    ];
    writer.create_element("testsuites").write_inner_content(|writer| {
        let totals = totals.iter().map(|(key, value)| (*key, value.as_str()));
        let suite = writer.create_element("testsuite").with_attributes(totals);
        let content = |writer: &mut Writer<Vec<u8>>| {
            for case in cases {
                write_case(writer, name, case)?;
            }
            if !summary.is_empty() {
                let lines: Vec<String> = summary.iter().map(|line| allowed(line)).collect();
                writer.create_element("system-out").write_text_content(BytesText::new(&lines.join("\n")))?;
            }
            Ok(())
        };
        suite.write_inner_content(content).map(drop)
    })?;
    Ok([writer.into_inner(), vec![b'\n']].concat())
}

fn write_case(writer: &mut Writer<Vec<u8>>, class: &str, case: &JunitCase) -> std::io::Result<()> {
    let time = seconds(case.took);
    let message = allowed(&case.headline);
    let lines: Vec<String> =
        [&case.headline].into_iter().chain(&case.lines).map(|line| allowed(line)).collect();
    let attributes = [("name", &*case.name), ("classname", class), ("time", &time)];
    writer.create_element("testcase").with_attributes(attributes).write_inner_content(|writer| {
        let element = match case.status {
            Status::Passed => writer.create_element("system-out"),
            Status::Failed => writer.create_element("failure").with_attribute(("message", &*message)),
            Status::Error => writer.create_element("error").with_attribute(("message", &*message)),
            Status::Skipped => writer.create_element("skipped").with_attribute(("message", &*message)),
        };
        element.write_text_content(BytesText::new(&lines.join("\n"))).map(drop)
    })?;
    Ok(())
}
