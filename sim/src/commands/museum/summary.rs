//! The summary of the bug catalogue, which fits on one screen.

use super::category::BugCategory;
use super::flaws::{FLAWS, Flaw};
use super::planted::mutations;
use super::results_file::ReleaseResults;
use super::table::Museum;
use simulator::base::layout::{PAGE, table, wrapped};
use simulator::trials::progress::number;

/// The most failures without a known cause that the summary lists.
const MOST_LISTED: usize = 3;

impl Museum<'_> {
    /// Returns how many bugs the stored trials have found, for each category and for the planted bugs.
    pub fn summary(&self) -> String {
        let titles = ["category", "bugs", "found", "releases", "trials", "failing", "unattributed"];
        let mut rows = vec![titles.map(str::to_owned).to_vec()];
        rows.extend(BugCategory::ALL.map(|category| self.row(category.name(), &|of| of == category)));
        rows.push(self.row("all", &|_| true));
        let paragraph = |text: &str| wrapped(text, PAGE).join("\n") + "\n";
        let mut text = table(&rows, &[]) + "\n";
        let listed = self.book.rungs.iter().flat_map(|results| &results.named).take(MOST_LISTED);
        listed.for_each(|one| text += &format!("{}  # {}\n", one.line, one.fails_by));
        if !self.stale.is_empty() {
            text += &paragraph(&format!(
                "STALE: {} of {} counts are from another version of Trial. `trial museum --trials N --anew` replaces them.",
                self.stale.len(),
                self.book.rungs.len()
            ));
        }
        text += &paragraph(&self.planted_in_short());
        text + &paragraph(
            "`found` counts the bugs of Kafka that these blind trials have named as the cause of a failure. Longer and \
             guided searches find more: see sim/lab/bug-catalogue.md. `trial museum --all` lists each bug \
             and each release.",
        )
    }

    fn row(&self, name: &str, is_included: &dyn Fn(BugCategory) -> bool) -> Vec<String> {
        let bugs = || FLAWS.iter().filter(|flaw| is_included(flaw.category()));
        let is_found = |flaw: &&Flaw| {
            let results = self.book.results(flaw.category(), flaw.seen_in(self.book).0);
            results.and_then(|results| results.find(&flaw.key())).is_some()
        };
        let counts = || self.book.rungs.iter().filter(|results| is_included(results.wing));
        let sum = |of: fn(&ReleaseResults) -> u64| counts().map(of).sum();
        let releases = std::collections::BTreeSet::from_iter(counts().map(|results| &results.era)).len();
        let figures = [bugs().count(), bugs().filter(is_found).count(), releases].map(|count| count as u64);
        let sums = [sum(|it| it.trials), sum(|it| it.failing), sum(|it| it.unattributed)];
        [name.to_owned()].into_iter().chain(figures.into_iter().chain(sums).map(number)).collect()
    }

    fn planted_in_short(&self) -> String {
        let all = mutations();
        let results =
            all.iter().filter_map(|bug| self.book.planted.iter().find(|it| it.mutation == bug.value.name));
        let (found, missed): (Vec<_>, Vec<_>) = results.partition(|result| result.found.is_some());
        let mut text = format!("Planted bugs: {} of {} found", found.len(), all.len());
        let untested = all.len() - found.len() - missed.len();
        if untested > 0 {
            text += &format!(", {untested} not tested");
        }
        if let Some(fewest) = missed.iter().map(|result| result.trials).min() {
            text += &format!(", {} not found in {} trials", missed.len(), number(fewest));
        }
        text + "."
    }
}
