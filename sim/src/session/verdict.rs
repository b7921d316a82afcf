//! The verdict of a session.

use super::Snapshot;
use crate::world::World;
use serde::Serialize;

/// Where a record has its id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct RecordId(String);

impl std::str::FromStr for RecordId {
    type Err = String;

    fn from_str(text: &str) -> Result<RecordId, String> {
        Ok(RecordId(text.to_owned()))
    }
}

impl std::fmt::Display for RecordId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl World {
    pub(crate) fn set_record_id(&mut self, _: RecordId) {}

    pub(crate) fn report_application(&mut self, _: &str) -> Result<(), String> {
        Err("reports are not judged".to_owned())
    }
}

/// The verdict. A step that failed or had no effect (`RunResult::not_reached`) makes it not ok.
#[derive(Serialize)]
pub(crate) struct Verdict {
    ok: bool,
    summary: Vec<String>,
}

impl Verdict {
    pub fn of(Snapshot { result, .. }: &Snapshot) -> Verdict {
        let violations = result.violations.iter().flat_map(|violation| violation.report.clone());
        let summary: Vec<String> =
            violations.chain(result.not_reached.iter().map(ToString::to_string)).collect();
        Verdict { ok: summary.is_empty(), summary }
    }

    pub fn is_ok(&self) -> bool {
        self.ok
    }

    pub fn lines(&self) -> Vec<String> {
        self.summary.clone()
    }
}
