//! Executes the steps `expect_clients` and `expect_no_damage`.

use super::Act;
use crate::base::damage::Damage;
use crate::language::grammar::step::client_expectations::ClientExpectation;
use crate::language::grammar::step::time::PATIENCE;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Span};
use crate::language::syntax::source::Path;
use crate::runner::client_outcome::Assessment;
use crate::runner::{At, Runner, Stop, Unmet};
use crate::story::entry::Voice;
use kafka::time::Micros;

/// The wait before the first assessment, in which the clients handle the commands of the preceding steps. Each further
/// wait is twice as long, because an assessment examines every record of the run.
const FIRST_WAIT: Micros = Micros::from_millis(100);

impl ClientExpectation {
    /// Returns whether a damage makes the expectation false.
    pub(crate) fn rules_out(self, damage: Damage) -> bool {
        use Damage::*;
        match self {
            ClientExpectation::Ok => ClientExpectation::PARTS.iter().any(|part| part.rules_out(damage)),
            ClientExpectation::NoSendFailed => {
                matches!(damage, FailedSends | Unanswered | FailedCalls | OpenTransaction | NeverSent)
            }
            ClientExpectation::ReadOnce => {
                matches!(damage, Skipped | Duplicated | NoProgress | ProcessedAgain)
            }
            ClientExpectation::GroupsProgress => matches!(damage, NoProgress | FailedCommits),
        }
    }
}

impl Act<Many<ClientExpectation>> for verb::ExpectClients {
    fn act(Many(expected): &Many<ClientExpectation>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let names: Vec<&str> = expected.iter().map(|expectation| expectation.name()).collect();
        run.minor_heading(&format!("expect of the clients: {}", names.join(", ")));
        let parts = ClientExpectation::parts_of(expected);
        let assessments = assess_when_settled(&parts, run, at.step)?;
        let has_judged_any = assessments.iter().any(|assessment| assessment.evidence.is_some());
        let mut failed = Vec::new();
        let mut instead = Vec::new();
        for (part, assessment) in parts.iter().zip(assessments) {
            let name = part.name();
            let Assessment { damage, pending, evidence, not_judged } = assessment;
            // `ok` accepts what it cannot judge, such as `groups-progress` in a run without groups.
            let must_be_judged = expected.contains(part) || !has_judged_any;
            let is_judged = evidence.is_some() && not_judged.is_empty();
            let not_judged = not_judged.iter().map(|reason| format!("not judged: {reason}"));
            let mut lines = [damage, pending].concat();
            if lines.is_empty() && (is_judged || !must_be_judged) {
                let lines: Vec<String> = evidence.into_iter().chain(not_judged).collect();
                run.world.recorder.say(Voice::Says, &format!("{name}: {}", lines.join("; ")));
                continue;
            }
            if lines.is_empty() {
                lines.extend(not_judged);
            }
            failed.push(name);
            instead.extend(lines.iter().map(|line| format!("{name}: {line}")));
        }
        if failed.is_empty() {
            return Ok(());
        }
        let what = format!("expectation of the clients not met: {}", failed.join(", "));
        Err(Stop::Unmet(Unmet { what, instead, place: run.place(at.step) }))
    }
}

impl Act<Many<String>> for verb::ExpectNoDamage {
    fn act(Many(kinds): &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        run.minor_heading(&format!("expect no damage of the kind {}", kinds.join(", ")));
        let mut found = run.client_outcome().damage();
        found.retain(|damage| kinds.iter().any(|kind| kind == damage.name()));
        if found.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(found.iter().map(|damage| damage.name()));
        Err(Stop::Unmet(Unmet {
            what: format!("expectation not met: no {}", names.join(", no ")),
            instead: found.iter().map(|damage| damage.in_words().to_owned()).collect(),
            place: run.place(at.step),
        }))
    }
}

/// Waits until the workloads have ended, and then up to [`PATIENCE`] until the clients have nothing left to do. Returns
/// the assessment of each part.
fn assess_when_settled(
    parts: &[ClientExpectation],
    run: &mut Runner<'_>,
    path: &Path,
) -> Result<Vec<Assessment>, Stop> {
    while let Some(due) = run.traffic.next() {
        run.advance(due, path, &|_| false)?;
    }
    let deadline = run.world.now() + PATIENCE;
    let mut wait = FIRST_WAIT;
    loop {
        run.advance(deadline.min(run.world.now() + wait), path, &|_| false)?;
        let outcome = run.client_outcome();
        let mut assessments = Vec::new();
        for part in parts {
            assessments.push(match part {
                ClientExpectation::NoSendFailed => outcome.of_sends(),
                ClientExpectation::ReadOnce => outcome.of_reads(),
                ClientExpectation::GroupsProgress => outcome.of_groups(),
                ClientExpectation::Ok => unreachable!("`ok` is replaced by its parts"),
            });
        }
        let is_settled = !outcome.has_open_sends() && assessments.iter().all(|part| part.pending.is_empty());
        if is_settled || run.world.now() == deadline {
            for pending in assessments.iter_mut().flat_map(|part| &mut part.pending) {
                *pending = format!("after {} of waiting, {pending}", Span(PATIENCE));
            }
            return Ok(assessments);
        }
        wait = Micros(2 * wait.0);
    }
}
