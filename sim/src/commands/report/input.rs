//! Reads the clusters that a report is about from the user's file.

use super::rolls::Roll;
use super::subject::Subject;
use crate::input::parse;
use simulator::language::check::given::Given;
use simulator::language::check::validate::ValidScenario;
use simulator::language::check::{eras, given};
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::first_era;
use simulator::runner::validation::{validate, validate_with};
use std::ops::Range;
use std::path::Path;

/// What the user has asked for.
pub struct ReportRequest<'a> {
    /// The name under which the user has started Trial, for the commands in the report.
    pub program: &'static str,
    pub file: &'a Path,
    /// The release that the cluster runs today, as the user has written it.
    pub era: Option<&'a str>,
    pub upgrade_to: Option<&'a str>,
    /// The settings that override those of the file.
    pub set: &'a [Given],
    /// What the options say about a rolling restart.
    pub roll: Roll,
    pub seeds: Range<u64>,
}

/// The user's file, and the clusters that it describes.
pub struct Input {
    /// The file without the overridden settings.
    pub file: ValidScenario,
    pub subject: Subject,
    /// The cluster after the upgrade.
    pub upgraded: Option<Subject>,
    pub caveats: Vec<String>,
}

/// Reads the user's file. Calls `show_notes` once the file is valid, so that its notes precede a later error.
pub fn read(request: &ReportRequest<'_>, show_notes: &dyn Fn(&ValidScenario)) -> Result<Input, Problem> {
    let parsed = parse::to_run(Source::read(request.file)?)?;
    let target = request.upgrade_to.map(eras::read).transpose()?;
    let as_written = validate(parsed.clone(), None, &[])?;
    // Of several releases in the file, an upgrade starts from the newest one below its target.
    let older = as_written
        .eras
        .iter()
        .filter(|era| target.as_ref().is_some_and(|it| era.release.is_older_than(it.release)));
    let era = match request.era {
        Some(name) => eras::read(name)?,
        None => {
            kafka::era::Era::of(older.max_by_key(|era| era.release).unwrap_or(first_era(&as_written)).release)
        }
    };
    if target.as_ref().is_some_and(|target| !era.release.is_older_than(target.release)) {
        return Err(Problem::new(format!(
            "`--upgrade-to` must be newer than Kafka {era}, which the cluster runs"
        ))
        .help("give today's release with `--era`"));
    }
    let ready = validate_with(parsed.clone(), Some(&era), &[], request.set)?;
    for (name, _) in request.set {
        given::belongs_to_somebody(&ready.names, name, &era)?;
    }
    show_notes(&ready);
    let file = validate(parsed, Some(&era), &[])?;
    let subject = Subject::of(&file, target.as_ref(), request.set, request.roll)?;
    let upgraded = target.map(|target| subject.upgraded(&target)).transpose()?;
    let own_notes = ready
        .scenario()
        .about
        .iter()
        .filter_map(|line| line.strip_prefix(crate::commands::new::NOTE))
        .map(str::to_owned);
    Ok(Input { file, subject, upgraded, caveats: own_notes.chain(ready.notes()).collect() })
}
