//! The figures in the summary of a search. A blind search has the worst client figures, each with the seed of its
//! trial. A guided search has its progress and its unanalysed failures instead.

use super::progress::{Progress, trials};
use crate::base::layout::{PAGE, table, wrapped};
use crate::runner::{RunResult, numbers};
use crate::simulation::figures::{GAINS, RECORDS_PROCESSED_AGAIN};
use crate::trials::progress::number;
use kafka::collections::Collect;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

/// The figures of a set of trials. They do not depend on the order of the trials.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub struct SearchFigures {
    /// The label of each figure, its highest value, and the lowest seed with that value.
    pub figures: Vec<(String, u64, u64)>,
    /// For each group that never formed in some trials, the number of those trials and their lowest seed.
    pub never_formed: BTreeMap<String, (u64, u64)>,
    /// The progress of a guided search. `None` in a blind search.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// The files of the failures that a guided search has saved without finding their causes, and what each violates.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub not_analysed: BTreeMap<String, Vec<String>>,
}

impl SearchFigures {
    /// Returns the figures of one trial.
    pub fn of(result: &RunResult) -> SearchFigures {
        let experience = result.experience();
        let figures = numbers(result, &experience).into_iter().filter(|(label, _)| !GAINS.contains(label));
        let never_formed = experience.readers.into_iter().filter(|reader| reader.has_never_formed);
        SearchFigures {
            figures: figures.map(|(label, value)| (label.to_owned(), value, result.seed)).collect(),
            never_formed: never_formed.map(|reader| (reader.name, (1, result.seed))).collect_btree_map(),
            ..SearchFigures::default()
        }
    }

    /// Returns the figures of a guided search.
    pub fn of_guided(progress: Progress) -> SearchFigures {
        SearchFigures { progress: Some(progress), ..SearchFigures::default() }
    }

    /// Adds a failure that a guided search has saved in the file `path` without finding its cause.
    pub fn add_not_analysed(&mut self, path: &Path, fails_by: &[&str]) {
        let file = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        self.not_analysed.insert(file, fails_by.iter().map(ToString::to_string).collect());
    }

    /// Adds the figures of other trials.
    pub fn add(&mut self, other: &SearchFigures) {
        other.progress.iter().for_each(|progress| self.progress.get_or_insert_default().add(progress));
        self.not_analysed.extend(other.not_analysed.clone());
        for (label, value, seed) in &other.figures {
            match self.figures.iter_mut().find(|(own, ..)| own == label) {
                Some(own) if (*value, Reverse(*seed)) > (own.1, Reverse(own.2)) => {
                    (own.1, own.2) = (*value, *seed)
                }
                Some(_) => {}
                None => self.figures.push((label.clone(), *value, *seed)),
            }
        }
        for (group, (count, seed)) in &other.never_formed {
            let own = self.never_formed.entry(group.clone()).or_insert((0, *seed));
            *own = (own.0 + count, own.1.min(*seed));
        }
    }

    /// Formats the unanalysed failures, the progress, and a warning for each group that never formed.
    pub fn remarks(&self) -> String {
        let mut text = String::new();
        if !self.not_analysed.is_empty() {
            let mut rows = vec![["NOT ANALYSED: run `trial why` on", "fails by"].map(str::to_owned).to_vec()];
            rows.extend(self.not_analysed.iter().map(|(file, names)| vec![file.clone(), names.join(", ")]));
            text += &format!("\n{}", table(&rows, &[]));
        }
        text.extend(self.progress.as_ref().map(Progress::text));
        for (group, (count, seed)) in &self.never_formed {
            let warning = format!(
                "{group} NEVER FORMED in {} (first with seed {seed}), so its consumers were not tested there",
                trials(*count)
            );
            text += &format!("\n{}\n", wrapped(&warning, PAGE).join("\n"));
        }
        text
    }

    /// Formats a table of the client figures that are not zero.
    pub fn client_table(&self) -> String {
        let mut rows = vec![["worst client figures", "value", "trial"].map(str::to_owned).to_vec()];
        let figures = self.figures.iter().filter(|(_, value, _)| *value > 0);
        rows.extend(
            figures.map(|(label, value, seed)| vec![label.clone(), number(*value), format!("seed {seed}")]),
        );
        if rows.len() > 1 { format!("\n{}", table(&rows, &[])) } else { String::new() }
    }

    /// Adds the figures to the JSON summary of a search.
    pub fn add_json(&self, summary: &mut Value) {
        if let Some(progress) = &self.progress {
            summary["guided"] = json!(progress);
            let failure = |(file, fails_by)| json!({ "file": file, "fails_by": fails_by });
            summary["not_analysed"] = self.not_analysed.iter().map(failure).collect();
        }
        let figure = |(label, value, seed): &(String, _, _)| {
            // Scripts select this figure by its name in the JSON, which differs from its label in tables.
            let name = if label == RECORDS_PROCESSED_AGAIN { "records processed twice" } else { label };
            json!({ "figure": name, "value": value, "seed": seed })
        };
        summary["worst_client_figures"] = self.figures.iter().map(figure).collect();
        let group = |(name, (count, seed)): (_, &(_, _))| json!({ "reader": name, "trials": count, "first_seed": seed });
        summary["never_formed"] = self.never_formed.iter().map(group).collect();
    }
}
