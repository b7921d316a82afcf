//! Whether real Kafka has confirmed a scenario, as text and as JSON.

use super::output::{NOT_REPEATABLE, repetition, table_of};
use crate::harness::confirmation::{ConfirmedCase, Experiment, RealRun, Row};
use serde_json::{Value, json};
use simulator::base::layout::{PAGE, wrapped};
use std::path::PathBuf;

const CONTROL_OMITTED: &str = "in this release, the control does not run as written in Trial, so it was not played, \
    and the run confirms no flaw";

/// One run on both sides.
pub(super) struct Comparison<'a> {
    pub case: &'a ConfirmedCase,
    /// The name of the installation.
    pub kafka: String,
    pub real: RealRun,
    pub rows: Vec<Row>,
    /// What the comparison does not establish.
    pub limits: Vec<String>,
    /// Whether a second run had the same hash.
    pub repeats: Option<bool>,
    pub kept: Option<PathBuf>,
}

/// The result of one file.
pub(super) struct Confirmation<'a> {
    pub experiment: &'a Experiment,
    pub scenario: Comparison<'a>,
    pub control: Option<Comparison<'a>>,
}

pub(super) fn name_of(case: &ConfirmedCase) -> &str {
    &case.ready.parsed.source.name
}

impl Comparison<'_> {
    /// Returns why the run is not confirmed.
    pub fn objection(&self) -> Option<String> {
        let differing =
            Vec::from_iter(self.rows.iter().filter(|row| row.agrees == Some(false)).map(|row| &*row.subject));
        let sides = [("in Trial", self.case.simulated()), ("on real Kafka", &self.real.facts)];
        let unmet = sides
            .iter()
            .filter_map(|(side, facts)| Some(format!("NOT REACHED {side}: {}", facts.not_reached.as_ref()?)));
        let unmet = Vec::from_iter(unmet);
        let places = sides.map(|(_, facts)| facts.not_reached.as_ref().map(|step| &step.place));
        if places[0].is_some() && places[0] == places[1] && differing.is_empty() {
            Some(format!("{}\nboth runs stop at this step, and agree in all rows", unmet.join("\n")))
        } else if !unmet.is_empty() {
            Some(unmet.join("\n"))
        } else if !differing.is_empty() {
            Some(format!("DIFFERS: {}", differing.join(", ")))
        } else if self.repeats == Some(false) {
            Some(NOT_REPEATABLE.to_owned())
        } else if self.real.conditions_met == 0 && self.rows.iter().all(|row| row.agrees.is_none()) {
            Some("NOT JUDGED: the scenario has no record, assignment or condition to compare".to_owned())
        } else {
            None
        }
    }

    fn text(&self) -> String {
        let mut text = table_of(&self.rows, &self.kafka);
        for limit in &self.limits {
            text += &format!("note: {limit}\n");
        }
        if let Some(kept) = &self.kept {
            text += &format!("the logs and data are in {}\n", kept.display());
        }
        text
    }

    fn add_to(&self, object: &mut Value, objection: Option<String>, notes: &[&str]) {
        let own = self.limits.iter().chain(&self.real.account.doubts).map(String::as_str);
        object["confirmed"] = objection.is_none().into();
        object["reason"] = objection.into();
        object["hash"] = format!("{:016x}", self.real.facts.hash).into();
        object["repeats"] = self.repeats.into();
        object["rows"] = json!(self.rows);
        object["conditions_met"] = self.real.conditions_met.into();
        object["notes"] = Value::from_iter(own.chain(notes.iter().copied()));
        object["kept"] = self.kept.as_ref().map(|kept| kept.to_string_lossy()).into();
    }
}

impl Confirmation<'_> {
    /// Returns the fields that need no real run.
    pub fn json_of_case(experiment: &Experiment) -> Value {
        let case = &experiment.case;
        json!({
            "version": env!("CARGO_PKG_VERSION"),
            "scenario": name_of(case),
            "runnable": true,
            "era": case.era.release.to_string(),
            "seed": case.seed,
            "set": experiment.set,
            "fingerprint": case.fingerprint(),
            "control": experiment.control.as_ref().map(|control| json!({
                "difference": control.difference,
                "set": control.set,
                "symptom": control.symptom,
                "fingerprint": control.case.fingerprint(),
            })),
        })
    }

    /// Returns why the file is not confirmed.
    pub fn objection(&self) -> Option<String> {
        let of_control = || Some(format!("in the control, {}", self.control.as_ref()?.objection()?));
        self.scenario.objection().or_else(of_control)
    }

    fn notes(&self) -> &'static [&'static str] {
        if self.experiment.omits_control() { &[CONTROL_OMITTED] } else { &[] }
    }

    pub fn text(&self) -> String {
        let mut text = self.scenario.text();
        if !self.experiment.set.is_empty() {
            text += &format!("note: both sides ran with {}\n", self.experiment.set.join(", "));
        }
        for note in self.notes() {
            text += &format!("note: {note}\n");
        }
        let objection = self.objection();
        let mut doubts = self.scenario.real.account.doubts.clone();
        let mut repeats = self.scenario.repeats;
        if let Some((control, comparison)) = self.experiment.control.as_ref().zip(self.control.as_ref()) {
            let lines = |sentence: &str| wrapped(sentence, PAGE).join("\n");
            text += &format!(
                "\n{}\n{}",
                lines(&format!("The control: {}", control.difference)),
                comparison.text()
            );
            if objection.is_none() {
                let sentence = format!(
                    "On both sides, this is true in the scenario and false in its control: {}",
                    control.symptom
                );
                text += &format!("\n{}\n", lines(&sentence));
            }
            doubts.extend_from_slice(&comparison.real.account.doubts);
            repeats = comparison.repeats;
        }
        let repetition = repetition(repeats, &doubts, self.scenario.case.seed);
        match objection {
            None => format!("{text}CONFIRMED; {repetition}\n"),
            Some(objection) => format!("{text}{objection}\n{repetition}\n"),
        }
    }

    pub fn json(&self) -> Value {
        let mut object = Confirmation::json_of_case(self.experiment);
        object["kafka"] = self.scenario.kafka.as_str().into();
        self.scenario.add_to(&mut object, self.objection(), self.notes());
        if let Some(comparison) = &self.control {
            comparison.add_to(&mut object["control"], comparison.objection(), &[]);
        }
        object
    }
}
