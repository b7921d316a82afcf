//! The output of `trial explore`: its header, its summary and its coverage.

use super::failing::{cause_json, failing_json};
use kafka::collections::{Collect, SortedSet};
use kafka::rules::Rules;
use kafka::safety::SafetyCheck;
use serde_json::{Value, json};
use simulator::base::layout::{PAGE, table, wrapped};
use simulator::causes::fixing_changes::{Cause, NO_CAUSE};
use simulator::causes::known::Known;
use simulator::history::accounts::transactions::Count;
use simulator::trials::coverage::{Coverage, Standing};
use simulator::trials::progress::{number, trials};
use simulator::trials::random_faults::table::FaultKind;
use simulator::trials::search::Summary;
use simulator::trials::trial::{Outcome, Question};

/// Formats the header that `trial explore` prints: the Kafka release, the profile, `which_trials`, and any cluster file
/// or settings that the user supplied.
pub fn head(question: &Question, which_trials: &str) -> String {
    let (version, Question { era, profile, base, .. }) = (env!("CARGO_PKG_VERSION"), question);
    let mut text = format!("trial {version}  Kafka {era}  profile {profile}  {which_trials}\n");
    if !base.is_generated() {
        let cluster = base.cluster.iter().map(|own| format!("cluster defined in {file}", file = own.file));
        let set = base.set.iter().map(|(name, value)| format!("{name}={value}"));
        text += &format!("{}\n", cluster.chain(set).collect::<Vec<_>>().join("  "));
    }
    text
}

/// Describes a failing trial as JSON, together with the work that its search has done so far.
pub fn failing_json_in(so_far: &Summary, outcome: &Outcome) -> Option<Value> {
    let mut json = failing_json(outcome)?;
    json["search_trials"] = so_far.trials.into();
    json["search_events"] = so_far.events.into();
    Some(json)
}

/// Formats a number of records, such as "1 record" or "2,000 records".
fn records(count: u64) -> String {
    if count == 1 { "1 record".to_owned() } else { format!("{} records", number(count)) }
}

/// Formats the summary of a search that took `millis` milliseconds.
pub fn summary(summary: &Summary, millis: u64) -> String {
    let figures = &summary.figures;
    // The number of a guided trial is not a seed that `trial replay` could repeat.
    let noun = if figures.progress.is_some() { "trial" } else { "seed" };
    let mut text = trials_and_failures(noun, summary, millis) + &figures.remarks();
    // The table is long, and would separate a failure from the advice on what to do with it.
    if summary.failing == 0 {
        text += &figures.client_table();
    }
    text + &safety_checks(&summary.coverage)
}

/// Formats how many safety checks have decided, which shows how much a search without a failure has not tried.
fn safety_checks(coverage: &Coverage) -> String {
    let decided = coverage.checks.len();
    let all = SafetyCheck::all().count();
    let others = if decided < all { "; --coverage names the others" } else { "" };
    format!("\n{decided} of the {all} safety checks that Trial models decided in some trial{others}\n")
}

/// Formats the counts of trials and failures. `noun` is the word in front of the number that identifies a trial.
fn trials_and_failures(noun: &str, summary: &Summary, millis: u64) -> String {
    let per_second = |count: u64| match count * 1000 / millis.max(1) {
        0 if count > 0 => "< 1".to_owned(),
        rate => number(rate),
    };
    let mut text = format!(
        "{run_count}, {event_count} events; {runs_per_second} trials/s, {events_per_second} events/s\n",
        run_count = trials(summary.trials),
        event_count = number(summary.events),
        runs_per_second = per_second(summary.trials),
        events_per_second = per_second(summary.events),
    );
    let mut rows = vec![["fails by", "trials", "first"].map(str::to_owned).to_vec()];
    for (property, kind) in &summary.properties {
        rows.push(vec![(*property).to_owned(), number(kind.trials), format!("{noun} {}", kind.first)]);
    }
    match summary.failing {
        0 => text += "no trial fails\n",
        failing => {
            text += &format!("{} {}\n\n", trials(failing), if failing == 1 { "fails" } else { "fail" });
            text += &table(&rows, &[]);
            if summary.attributed > 0 {
                text += &causes(noun, summary);
                text += &shortest(summary);
            }
        }
    }
    if summary.silent > 0 {
        let record_count = records(summary.records.0);
        text += &match summary.silent == summary.trials {
            true => format!("\nNOTHING WAS WRITTEN in any trial: {record_count} failed or got no response\n"),
            false => {
                format!(
                    "\nnothing was written in {run_count}: every record failed or got no response\n",
                    run_count = trials(summary.silent)
                )
            }
        };
    }
    let losses = summary.declared.iter();
    let declared = Vec::from_iter(
        losses.map(|(by, (lost, of))| format!("{} in {} ({by})", records(*lost), trials(*of))),
    );
    text += &list("record losses that the settings allow", &declared);
    if summary.quorum.1 > 0 {
        let count = |count: u64, one: &str, many: &str| match count {
            1 => one.to_owned(),
            many_times => format!("{} {many}", number(many_times)),
        };
        let how_often = count(summary.quorum.0, "once", "times");
        let election_count = count(summary.quorum.1, "one election", "elections");
        text += &format!(
            "\nKRaft controllers went down {how_often}, and the controller quorum had {election_count}\n"
        );
    }
    let Count { begun, committed, aborted, struck } = summary.transactions;
    if begun > 0 {
        let [begun, committed, aborted, open_count] = [begun, committed, aborted, struck].map(number);
        text += &format!(
            "\n{begun} transactions started, {committed} committed and {aborted} aborted; {open_count} were \
             open during a fault\n"
        );
    }
    if summary.excused > 0 {
        let run_count = trials(summary.excused);
        text += &format!(
            "\nin {run_count} a partition could not recover by the end of the run: its whole ISR was down, \
             or its topic was being deleted\n"
        );
    }
    text
}

/// Formats the table of failure causes, and the number of failures whose cause is unknown.
fn causes(noun: &str, summary: &Summary) -> String {
    let titles = ["because of", "", "fixed in", "trials", "first"];
    let mut rows = vec![titles.map(str::to_owned).to_vec()];
    for (cause, kind) in &summary.causes {
        let fixed_in = match cause {
            Cause::Rule(change) => change.since.to_string(),
            Cause::Release(release) => release.to_string(),
            Cause::Known(name) => {
                Known::named(name).expect("the name is in the list of known flaws").end.to_string()
            }
        };
        let (trials, first) = (number(kind.trials), format!("{noun} {}", kind.first));
        rows.push(vec![cause.name().to_owned(), cause.source(), fixed_in, trials, first]);
    }
    let mut text = String::new();
    if rows.len() > 1 {
        text = format!("\n{}", table(&rows, &[]));
    }
    for cause in summary.causes.keys() {
        if let Cause::Known(name) = cause {
            text += &format!(
                "the known flaw {name} is explained in {link}\n",
                link = Known::named(name).expect("the name is in the list of known flaws").link()
            );
        }
    }
    let is_sample = summary.attributed < summary.failing;
    if is_sample {
        text += &format!(
            "\ncauses were searched for in {analysed} of the {failing} failing trials; the others were not \
             analysed, and may have other causes\n",
            analysed = number(summary.attributed),
            failing = number(summary.failing),
        );
    }
    text + &match summary.unattributed {
        0 if is_sample => "0 unattributed failures among those that were analysed\n".to_owned(),
        0 => "\n0 unattributed failures: the cause of every failure is known\n".to_owned(),
        some => format!(
            "\nunattributed failures in {run_count}; {NO_CAUSE}\nif the failure is rare, reduce its \
             scenario with `trial shrink`: it may then fail often enough to find the cause\n",
            run_count = trials(some)
        ),
    }
}

/// Formats the table with the shortest generated scenario for each kind of failure.
fn shortest(summary: &Summary) -> String {
    let mut rows = vec![["shortest plan", "steps", "trials", "kind of failure"].map(str::to_owned).to_vec()];
    for ((properties, causes), plan) in &summary.shortest {
        let causes: Vec<&str> = causes.iter().map(Cause::name).collect();
        let why = if causes.is_empty() { "THE CAUSE IS UNKNOWN".to_owned() } else { causes.join(", ") };
        let name = plan.file.clone().unwrap_or_else(|| format!("seed {}", plan.seed));
        rows.push(vec![
            name,
            number(plan.steps),
            number(plan.trials),
            format!("{}: {why}", properties.join(", ")),
        ]);
    }
    format!("\n{}", table(&rows, &[3]))
}

/// Formats a list after its title, or nothing if the list is empty.
fn list(title: &str, parts: &[String]) -> String {
    if parts.is_empty() { String::new() } else { paragraph(title, parts) }
}

fn paragraph(title: &str, parts: &[String]) -> String {
    let lines = wrapped(&format!("{title}: {}", parts.join(", ")), PAGE);
    format!("\n{}\n", lines.join("\n"))
}

/// Formats what occurred in the trials and what never did. That helps to tune the weights of the `enabled` kinds of
/// fault.
fn occurrences(enabled: &[FaultKind], coverage: &Coverage) -> String {
    let decided: SortedSet<&str> = coverage.decided.keys().map(|decided| decided.rule).collect_set();
    let all_rules = Rules::list().len();
    let silent = coverage.silent();
    let mut text = format!(
        "\nthe trials covered:\n  \
         {events_seen} of {all_events} kinds of protocol event\n  \
         {faults_seen} of {all_faults} kinds of fault\n  \
         {changes_seen} kinds of partition state change\n  \
         {rules_seen} of {all_rules} rules\n",
        events_seen = coverage.notes.len(),
        all_events = coverage.notes.len() + silent.len(),
        faults_seen = coverage.faults.len(),
        all_faults = enabled.len(),
        changes_seen = coverage.moves.len(),
        rules_seen = decided.len(),
    );
    let moves = coverage.moves.iter().map(|((from, to, new_leader), trials)| {
        let leader = if *new_leader { " with a new leader" } else { "" };
        format!("{} → {}{leader} ({})", from.name(), to.name(), number(*trials))
    });
    text += &paragraph(
        "partition state changes (and in how many trials each occurred)",
        &moves.collect::<Vec<_>>(),
    );
    let mut never: Vec<String> = silent.iter().map(|name| (*name).to_owned()).collect();
    never.extend(coverage.spared(enabled).iter().map(|name| (*name).to_owned()));
    for from in Standing::ALL {
        for to in Standing::ALL.into_iter().filter(|to| *to != from) {
            if !coverage.moves.keys().any(|seen| (seen.0, seen.1) == (from, to)) {
                never.push(format!("{} → {}", from.name(), to.name()));
            }
        }
    }
    text + &list("never seen", &never)
}

/// Formats the coverage report: what occurred, the safety checks that never decided, and the exceptions to properties.
pub fn coverage(enabled: &[FaultKind], covered: &Coverage) -> String {
    let mut text = occurrences(enabled, covered);
    text += &list("safety checks that never decided", &names_of(&covered.undecided()));
    let mut applied = Vec::new();
    let mut never_applied = Vec::new();
    for (name, trials) in covered.all_exceptions() {
        if trials == 0 {
            never_applied.push(name);
        } else {
            applied.push(format!("{name} ({})", number(trials)));
        }
    }
    text += &list("exceptions to properties (and in how many trials each applied)", &applied);
    text + &list("exceptions that never applied", &never_applied)
}

fn names_of(checks: &[SafetyCheck]) -> Vec<String> {
    checks.iter().map(SafetyCheck::to_string).collect()
}

/// Converts the summary of a search to JSON.
pub fn summary_json(question: &Question, summary: &Summary, millis: u64) -> Value {
    let kinds: Vec<Value> = summary
        .kinds
        .iter()
        .map(|(fails_by, kind)| json!({ "fails_by": fails_by, "trials": kind.trials, "first_seed": kind.first }))
        .collect();
    let mut all = json!({
        "version": env!("CARGO_PKG_VERSION"),
        "era": question.era.to_string(),
        "profile": question.profile.name(),
        "cluster": question.base.cluster.as_ref().map(|own| &own.file),
        "set": question.base.set.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>(),
        "trials": summary.trials,
        "failing": summary.failing,
        "records_wanted": summary.records.0,
        "records_written": summary.records.1,
        "trials_without_a_write": summary.silent,
        "events": summary.events,
        "hash": format!("{:016x}", summary.hash),
        "millis": millis,
        "kinds": kinds,
        "causes": summary.causes.iter().map(|(cause, kind)| {
            json!({ "cause": cause_json(cause), "trials": kind.trials, "first_seed": kind.first })
        }).collect::<Vec<_>>(),
        "shortest_plans": summary.shortest.iter().map(|((fails_by, causes), plan)| json!({
            "fails_by": fails_by,
            "causes": causes.iter().map(cause_json).collect::<Vec<_>>(),
            "trials": plan.trials,
            "steps": plan.steps,
            "seed": plan.seed,
            "file": plan.file,
        })).collect::<Vec<_>>(),
        "analysed": summary.attributed,
        "unattributed": summary.unattributed,
        "from_one_seed_alone": summary.alone,
        "excused": summary.excused,
        "controllers_died": summary.quorum.0,
        "quorum_elections": summary.quorum.1,
        "transactions": summary.transactions.begun,
        "transactions_committed": summary.transactions.committed,
        "transactions_aborted": summary.transactions.aborted,
        "transactions_open_at_a_fault": summary.transactions.struck,
        "declared": summary.declared.iter().map(|(by, (records, trials))| {
            json!({ "by": by, "records": records, "trials": trials })
        }).collect::<Vec<_>>(),
        "never_seen": summary.coverage.silent(),
        "never_drawn": summary.coverage.spared(&question.kinds()),
        "safety_checks": summary.coverage.checks.iter().map(|(check, trials)| {
            json!({ "check": check.to_string(), "trials": trials })
        }).collect::<Vec<_>>(),
        "never_decided": names_of(&summary.coverage.undecided()),
        "exceptions": summary.coverage.all_exceptions().iter().map(|(exception, trials)| {
            json!({ "exception": exception, "trials": trials })
        }).collect::<Vec<_>>(),
    });
    summary.figures.add_json(&mut all);
    all
}
