//! Reads and prints scenarios in the simulator's types. That code is private to `trial`, so this calls its released
//! API.

use kafka::era::Era;
use simulator::compat::convert::Convert;
use simulator::observers::trace::Zoom;
use simulator::scenarios::eras::Override;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::RunResult;
use simulator::scenarios::source::Source;
use simulator::scenarios::syntax::parsed::Parsed;
use simulator::scenarios::validate::ValidScenario;
use std::path::Path;
use std::sync::Arc;

pub fn parse(source: Arc<Source>) -> Result<Parsed, Problem> {
    trial::scenario::parse::parse(source).into_working()
}

pub fn read(path: &Path, asked: Option<&Era>, overrides: &[Override]) -> Result<ValidScenario, Problem> {
    trial::scenario::parse::read(path, asked, overrides).into_working()
}

pub fn story(ready: &ValidScenario, result: &RunResult, zoom: Zoom, color: bool) -> String {
    trial::scenario::report::story(&Convert::from_working(ready.clone()), result, zoom, color)
}
