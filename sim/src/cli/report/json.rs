//! Writes the report as one JSON object.

use super::costs::Row;
use super::{Findings, markdown};
use crate::observers::trace::layout::harmless;
use crate::scenarios::given::Given;
use serde_json::{Value, json};

/// The beginning of every report in JSON.
pub(super) const START: &str = r#"{"report":"#;

pub(super) fn text(findings: &Findings<'_>) -> String {
    let Findings { arguments, subject, advice, upgraded, .. } = findings;
    let row = |row: &Row, is_upgraded: bool, also: Option<&Given>| match &row.runs {
        Err(why) => json!({ "incident": row.incident.name(), "not_run": why }),
        Ok(runs) => json!({
            "incident": row.incident.name(),
            "worst": runs.worst,
            "worst_seed": runs.seed,
            "replay": arguments.replay_command(row.incident, is_upgraded, runs.seed, also),
        }),
    };
    let rows = |rows: &[Row], is_upgraded, also: Option<&Given>| -> Value {
        rows.iter().map(|one| row(one, is_upgraded, also)).collect()
    };
    let setting = |(name, value): &Given| format!("{name}={value}");
    let report = json!({
        "report": arguments.file.display().to_string(),
        "version": env!("CARGO_PKG_VERSION"),
        "era": subject.era.to_string(),
        "cluster": markdown::cluster(findings),
        "seeds": format!("{}..{}", arguments.seeds.start, arguments.seeds.end),
        "set": arguments.settings.set.iter().map(setting).collect::<Value>(),
        "incidents": rows(&findings.rows, false, None),
        "settings_tried": advice.tried.iter().map(setting).collect::<Value>(),
        "best_setting": advice.best.as_ref().map(|(candidate, after)| json!({
            "setting": setting(&candidate.setting()),
            "price": candidate.price,
            "incidents": rows(after, false, Some(&candidate.setting())),
        })),
        "upgrade": upgraded.as_ref().map(|upgraded| json!({
            "era": upgraded.subject.era.to_string(),
            "migrates_to_kraft": upgraded.migrates,
            "changes": upgraded.changes,
            "rolling_upgrade": row(&upgraded.roll, false, None),
            "incidents": rows(&upgraded.rows, true, None),
        })),
        "risks": super::risks::of(subject),
        "left_out": subject.left_out(),
        "limits": markdown::limits(findings),
    });
    format!("{}\n", harmless(&report.to_string()))
}
