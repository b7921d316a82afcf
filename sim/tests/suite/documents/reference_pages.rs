//! Generates the reference pages about Kafka: rules, unmodelled fixes, properties, APIs and known flaws.

use crate::pages;
use kafka::era::{Era, RELEASES, Release, ReleaseRange};
use kafka::fixes::{Fix, Here, Side, WhyNot};
use kafka::messages::ApiKey;
use kafka::rules::{RuleInfo, Rules, Subject, plain_name};
use simulator::causes::flaws::KNOWN;
use simulator::causes::known::Known;
use simulator::checkers::PROPERTIES;
use simulator::checkers::findings::{Property, PropertyKind};

const TEST: &str = "suite page";

fn assert_current(result: Result<(), String>) {
    result.unwrap_or_else(|why| panic!("{why}"));
}

/// Formats ranges of Kafka releases as text, for example `up to 2.6.3, 2.7.2, from 2.8.1 on`.
fn releases(ranges: &[ReleaseRange]) -> String {
    let is_in: Vec<bool> = RELEASES.iter().map(|release| release.is_in(ranges)).collect();
    let mut parts = Vec::new();
    let mut first = 0;
    for run in is_in.chunk_by(|one, next| one == next) {
        let last = first + run.len() - 1;
        if run[0] {
            parts.push(match (first == 0, last == RELEASES.len() - 1) {
                (true, true) => "in every release".to_owned(),
                (true, false) => format!("up to {}", RELEASES[last]),
                (false, true) => format!("from {} on", RELEASES[first]),
                (false, false) if first == last => RELEASES[first].to_string(),
                (false, false) => format!("{} to {}", RELEASES[first], RELEASES[last]),
            });
        }
        first = last + 1;
    }
    match parts.is_empty() {
        true => "in no release".to_owned(),
        false => parts.join(", "),
    }
}

/// Returns the path, relative to `docs/reference/`, of the page that lists how Kafka releases differ in the area
/// `subject`. Planted bugs are listed in `sim/lab/bug-catalogue.md` instead.
fn rules_page(subject: Subject) -> Option<String> {
    let name = match subject {
        Subject::Copying => "replication",
        Subject::Committing => "isr",
        Subject::Answering => "leader",
        Subject::Storing => "storage",
        Subject::Controlling => "controller",
        Subject::Electing => "quorum",
        Subject::Clients => "clients",
        Subject::Producing => "producers",
        Subject::Compacting => "compaction",
        Subject::Members => "group-members",
        Subject::Coordinators => "group-coordinator",
        Subject::Transactions => "transactions",
        Subject::ShareGroups => "share-groups",
        Subject::Administering => "admin",
        Subject::RealClients => "real-clients",
        Subject::Planted => return None,
    };
    Some(format!("rules-{name}.md"))
}

/// Returns the table-of-contents entry for one behaviour that differs between Kafka releases.
fn rule_link(rule: &RuleInfo) -> String {
    let second_name = plain_name(rule.name).map(|name| format!(" (`{name}`)")).unwrap_or_default();
    format!("- [`{}`](#{}){second_name}\n", rule.name, pages::anchor(rule.name))
}

/// Returns the documentation of one behaviour that differs between Kafka releases. It describes the behaviour and says
/// what each release does.
fn rule_section(rule: &RuleInfo) -> String {
    let second_name = plain_name(rule.name).map(|name| format!("Also named `{name}`. ")).unwrap_or_default();
    let mut text = format!("\n## {}\n\n{second_name}{}\n\n", rule.name, rule.about);
    for value in &rule.values {
        let about = value.about.trim();
        text += &format!("- {}: `{}`. {about} ({})\n", releases(value.ranges), value.name, value.source);
    }
    text
}

const RULES_INTRODUCTION: &str = "\
Each rule is one decision that Kafka releases make differently. Each list item gives the releases, the rule's value in
those releases, and the KIP or KAFKA issue. [Rules](rules.md) lists the other subjects.
";

const RULES_INDEX: &str = "\
# Rules

[A rule](../concepts/releases.md) has one value for each behaviour that Kafka has had. Some rules have a second name:
input accepts both, and output uses the first. \"Up to\" and \"from\" follow the order of version numbers, not of release
dates. A fix can be in 2.7.2 and 2.8.1, but not in 2.8.0.

| subject | rules |
|---|---:|
";

#[test]
fn the_rules_pages_list_every_rule() {
    let all = Rules::list();
    let mut index = String::from(RULES_INDEX);
    let mut generated = Vec::new();
    for subject in Subject::ALL.iter().copied() {
        let Some(page) = rules_page(subject) else { continue };
        let rules = || all.iter().filter(move |rule| rule.subject == subject);
        let contents: String = rules().map(rule_link).collect();
        let sections: String = rules().map(rule_section).collect();
        let heading = subject.heading();
        index += &format!("| [{heading}]({page}) | {} |\n", rules().count());
        let path = format!("docs/reference/{page}");
        let text = format!("# {heading} (rules)\n\n{RULES_INTRODUCTION}\n{contents}{sections}");
        assert_current(pages::whole(&path, &text, TEST));
        generated.push(path);
    }
    assert_current(pages::whole("docs/reference/rules.md", &index, TEST));
    let mut obsolete = pages::reference_pages();
    obsolete.retain(|page| page.starts_with("docs/reference/rules-") && !generated.contains(page));
    assert!(obsolete.is_empty(), "these pages belong to no subject; delete them: {obsolete:?}");
}

const LEFT_OUT_INTRODUCTION: &str = "\
# Fixes that are not modelled

Kafka has fixed more bugs in brokers, controllers and the KRaft quorum than [the rules](../../docs/reference/rules.md)
model. This page lists the fixes since 3.3.1 that make no difference in Trial, grouped by reason. They are the rows of
`src/fixes/brokers.tsv` that give a reason.
";

#[test]
fn the_left_out_page_lists_every_fix_that_is_not_modelled() {
    let mut body = String::new();
    let is_recent = |fix: &Fix| fix.first_in.iter().all(|first| Era::of(*first).has_quorum());
    for &why in WhyNot::ALL {
        let is_listed =
            |fix: &&Fix| fix.side == Side::Broker && fix.here == Here::Left(why) && is_recent(fix);
        let fixes: Vec<&Fix> = Fix::all().iter().filter(is_listed).collect();
        if fixes.is_empty() {
            continue;
        }
        let heading = why.text().trim_end_matches('.');
        body += &format!("\n## {heading}\n\n| issue | fixed in | bug |\n|---|---|---|\n");
        for fix in fixes {
            let first_in: Vec<String> = fix.first_in.iter().map(Release::to_string).collect();
            body += &format!("| {} | {} | {} |\n", fix.number, first_in.join(", "), cell(fix.before));
        }
    }
    let text = format!("{LEFT_OUT_INTRODUCTION}\n{}", pages::with_contents(&body));
    assert_current(pages::whole("sim/lab/unmodelled-fixes.md", &text, TEST));
}

/// Escapes text for a cell of a Markdown table.
fn cell(text: &str) -> String {
    text.replace('|', "\\|")
}

fn property(info: &Property) -> String {
    // For an invariant of Kafka's protocol, start the description with the release that introduced it. The table rows
    // of other properties already say in which releases they apply.
    let is_of_releases = RELEASES.contains(&info.since) && info.since != Release::FIRST;
    let since = match info.kind {
        PropertyKind::Mechanism if is_of_releases => format!("from {} on: ", info.since),
        _ => String::new(),
    };
    let scope = if info.scope.is_empty() { String::new() } else { format!(". {}", info.scope) };
    let mut exceptions = Vec::new();
    for exception in info.exceptions.declared {
        exceptions.push(format!("`{}`: {}", exception.name(), exception.description()));
    }
    let exceptions = if exceptions.is_empty() { "none".to_owned() } else { exceptions.join(" ") };
    format!("| `{}` | {since}{}{} | {} |\n", info.name, cell(info.claim), cell(&scope), cell(&exceptions))
}

const PROPERTIES_INTRODUCTION: &str = "\
# Properties

A property is a claim about the cluster that Trial checks after every event of a run. If one is violated, the story
prints `VIOLATED` at that point and names the affected records, and the run continues.

A *declared loss* is one that [the settings allow](../topics/scenarios.md#verdicts): by `acks=0`, by `acks=1`, by an
unclean leader election, or by a power loss on at least `min.insync.replicas` machines. It violates no property.
";

#[test]
fn the_properties_page_lists_every_property() {
    let kinds = [
        (
            PropertyKind::Promise,
            "Promises",
            "Guarantees that Kafka gives its users. They are checked in every release.",
        ),
        (
            PropertyKind::Mechanism,
            "Mechanisms",
            "Invariants of Kafka's protocols. Each is checked from the release that introduced it, and in earlier \
             releases if a scenario lists it in `also_check`.",
        ),
        (
            PropertyKind::Liveness,
            "Liveness",
            "Claims that the cluster recovers. Each is checked at the end of a run, and only if a scenario lists it \
             in `also_check`. Such a scenario must give the cluster enough time at its end, without held messages \
             or cut links.",
        ),
    ];
    let mut body = String::new();
    for (kind, title, about) in kinds {
        body += &format!("\n## {title}\n\n{about}\n\n| property | claim | exceptions |\n|---|---|---|\n");
        body.extend(PROPERTIES.iter().filter(|info| info.kind == kind).map(property));
    }
    let text = format!(
        "{PROPERTIES_INTRODUCTION}
{}",
        pages::with_contents(&body)
    );
    assert_current(pages::whole("docs/reference/properties.md", &text, TEST));
}

#[test]
fn the_page_of_apis_lists_every_api() {
    let mut text = String::from(
        "# APIs\n\nTwo simulated nodes use the newest version of an API that both of their releases support.\n\n\
| key | API | since | versions |\n|---:|---|---|---|\n",
    );
    for api in ApiKey::ALL.iter().filter(|api| api.key() >= 0) {
        let mut known = RELEASES.iter().filter_map(|release| Some((release, api.newest_version(*release)?)));
        let Some((since, first)) = known.next() else { continue };
        let last = known.next_back().map_or(first, |(_, last)| last);
        text += &format!("| {} | {} | {since} | {first} to {last} |\n", api.key(), api.name());
    }
    assert_current(pages::whole("docs/reference/apis.md", &text, TEST));
}

const FLAWS_INTRODUCTION: &str = "\
# Known flaws

A known flaw is a bug or design limit of Kafka that no release fixes, or that only some newer clusters or clients avoid.
If no rule of a later release prevents a failure, `trial why` and `trial explore`
[test](../internals/search.md#how-a-cause-is-established) whether one of these flaws causes it. `trial eras --list NAME`
prints a flaw in a terminal. The claims have these limits:

- **Most were found in simulation, and checked against Kafka's source only.** \"Not confirmed\" does not imply that it
  was tried. Each [confirmed flaw](../flaws/README.md) has a scenario and a control for `trial confirm`.
- The source that was read is 3.9.2 for clusters with ZooKeeper, and 4.3.0 for the rest. Trial assumes that 4.4.0 does
  the same.
- A KIP or KAFKA number names the change that introduced or fixed the code, unless the section calls it a report.
- \"Test\" is the change with which Trial repeats a failing run to see whether this flaw is its cause. It is not advice.
";

/// The folders of the known flaws, each with its heading.
const FLAW_AREAS: [(&str, &str); 6] = [
    ("replication", "Replication"),
    ("quorum", "The metadata quorum"),
    ("consumers", "Consumers"),
    ("producers", "Producers"),
    ("transactions", "Transactions"),
    ("share_groups", "Share groups"),
];

fn flaw_section(known: &Known) -> String {
    let name = known.name;
    let flaw = known.details();
    let scenarios = flaw.scenarios.iter().map(|one| format!("[{one}](../../scenarios/{one}.json)"));
    let has_report = pages::root().join(format!("docs/flaws/{name}.md")).exists();
    let page =
        if has_report { format!(" [Its report](../flaws/{name}.md) has the steps.") } else { String::new() };
    format!(
        "\n### {name}\n\n{}\n\n- **Source:** {}\n- **Scenarios:** {}\n- **Prevention:** {}\n- **Test:** {}\n\
         - **Real brokers:** {}{page}\n",
        flaw.description,
        flaw.source,
        Vec::from_iter(scenarios).join(", "),
        flaw.prevention,
        flaw.test,
        known.on_real_brokers()
    )
}

#[test]
fn the_page_of_known_flaws_matches_their_table() {
    let mut body = String::new();
    assert!(KNOWN.iter().all(|known| FLAW_AREAS.iter().any(|(area, _)| known.area() == *area)));
    for (area, heading) in FLAW_AREAS {
        body += &format!("\n## {heading}\n\n| flaw | consequence | needs | clusters |\n|---|---|---|---|\n");
        let flaws = KNOWN.iter().filter(|known| known.area() == area);
        for known in flaws.clone() {
            let flaw = known.details();
            let cells = [flaw.consequence, flaw.needs, flaw.clusters].join(" | ");
            body += &format!("| [{0}](#{0}) | {cells} |\n", known.name);
        }
        body.extend(flaws.map(flaw_section));
    }
    let text = format!("{FLAWS_INTRODUCTION}\n{}", pages::with_contents(&body));
    assert_current(pages::whole("docs/reference/known-flaws.md", &text, TEST));
}
