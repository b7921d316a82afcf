//! Validates the challenge of a scenario, and tells whether it allows what a learner has done.

use super::eras;
use super::given::{CAUSED_BY_SET, Given};
use super::names::Names;
use super::several::targets;
use super::valid::ValidScenario;
use crate::base::damage::Damage;
use crate::checkers::PROPERTIES;
use crate::checkers::findings::PropertyKind;
use crate::language::grammar::challenge::{Challenge, FaultKind, Goal, LOST_RECORDS, Solution};
use crate::language::grammar::file::{DeclaredLoss, Scenario};
use crate::language::grammar::parsed::Parsed;
use crate::language::grammar::step::addresses::NewAddress;
use crate::language::grammar::step::restarts::Restart;
use crate::language::grammar::step::{Cut, Link, Step};
use crate::language::grammar::variations::WhatIf;
use crate::language::grammar::words::{Many, Role, Setting, Table};
use crate::language::syntax::problem::{Found, Problem, either};
use crate::language::syntax::source::Path;
use kafka::era::Release;
use std::sync::Arc;

/// Checks that each goal can be judged, and that the scenario is valid with each value of each switch. `changed`
/// validates a variation of the scenario.
pub(super) fn check(
    parsed: &Parsed,
    names: &Names,
    changed: &dyn Fn(&Parsed, &WhatIf) -> Result<ValidScenario, Problem>,
) -> Result<(), Found> {
    let Some(challenge) = &parsed.scenario.challenge else { return Ok(()) };
    let path = Path::default().key("challenge");
    if challenge.goals.is_empty() {
        return Err((path.key("goals"), Problem::new("the challenge has no goal").help("list at least one")));
    }
    for (index, goal) in challenge.goals.iter().enumerate() {
        check_goal(goal, names, &path.key("goals").index(index))?;
    }
    if challenge.faults.is_empty() && challenge.switches.is_empty() && challenge.releases.is_empty() {
        let problem = Problem::new("the challenge allows no action");
        return Err((path, problem.help("add `faults`, `switches` or `releases`")));
    }
    let mut nodes = vec!["zookeeper"];
    nodes.extend(names.brokers.iter().map(|broker| broker.name.as_str()));
    nodes.extend(names.controllers.iter().map(String::as_str));
    nodes.extend(names.clients.iter().map(|client| client.name.as_str()));
    if let Some(index) = challenge.nodes.iter().position(|node| !nodes.contains(&node.as_str())) {
        let node = &challenge.nodes[index];
        let problem = Problem::new(format!("there is no node named `{node}`")).near_or_list(node, nodes);
        return Err((path.key("nodes").index(index), problem));
    }
    let scenario = Arc::new(Scenario { challenge: None, ..(*parsed.scenario).clone() });
    let plain = Parsed { scenario, ..parsed.clone() };
    let unchanged = WhatIf { say: String::new(), era: None, set: Table::default(), rules: Table::default() };
    for (name, Many(values)) in &challenge.switches.0 {
        for value in values {
            let change = WhatIf { set: Table(vec![(name.clone(), value.clone())]), ..unchanged.clone() };
            changed(&plain, &change)
                .map_err(|problem| (path.key("switches").key(name), of_switch(problem)))?;
        }
    }
    for (index, release) in challenge.releases.iter().enumerate() {
        let change = WhatIf { era: Some(release.clone()), ..unchanged.clone() };
        changed(&plain, &change).map_err(|problem| (path.key("releases").index(index), problem))?;
    }
    match &challenge.solution {
        Some(solution) => check_solution(challenge, solution, names, &path.key("solution")),
        None => Ok(()),
    }
}

/// A switch is validated as the option `--set` is, which the file's author has not typed.
fn of_switch(mut problem: Problem) -> Problem {
    problem.what = problem.what.replacen("`--set ", "the switch `", 1);
    problem.help.retain(|help| help != CAUSED_BY_SET);
    problem
}

fn check_goal(goal: &Goal, names: &Names, path: &Path) -> Result<(), Found> {
    let has_condition = goal.conditions().iter().any(|(_, conditions)| !conditions.is_empty());
    if !has_condition && goal.causes.is_empty() && goal.avoids.is_empty() {
        let problem = Problem::new("nothing decides whether this goal is met");
        return Err((
            path.clone(),
            problem.help("add `reaches`, `keeps`, `ends_with`, `causes` or `avoids`"),
        ));
    }
    for (key, conditions) in goal.conditions() {
        for (index, condition) in conditions.iter().enumerate() {
            condition.check(names, &path.key(key).index(index))?;
        }
    }
    let mut known = vec![LOST_RECORDS];
    known.extend(Damage::ALL.map(Damage::name));
    known.extend(DeclaredLoss::ALL.map(DeclaredLoss::name));
    known.extend(PROPERTIES.iter().map(|property| property.name));
    for (key, failures) in [("causes", &goal.causes), ("avoids", &goal.avoids)] {
        for (index, failure) in failures.iter().enumerate() {
            if is_liveness(failure) {
                let problem =
                    Problem::new(format!("`{failure}` cannot be judged in a run that ends at any time"));
                let help = "use the damage `stuck-reader`, or a condition in `ends_with`";
                return Err((path.key(key).index(index), problem.help(help)));
            }
            if !known.contains(&failure.as_str()) {
                let problem = Problem::new(format!("there is no failure `{failure}`"));
                return Err((path.key(key).index(index), problem.near_or_list(failure, known)));
            }
        }
    }
    Ok(())
}

/// Returns whether a name is that of a property which says that something happens in the end.
pub fn is_liveness(name: &str) -> bool {
    PROPERTIES.iter().any(|property| property.name == name && property.kind == PropertyKind::Liveness)
}

fn check_solution(
    challenge: &Challenge,
    solution: &Solution,
    names: &Names,
    path: &Path,
) -> Result<(), Found> {
    for (index, step) in solution.steps.iter().enumerate() {
        let path = path.key("steps").index(index);
        step.check(names, &path)?;
        allows_step(challenge, names, step).map_err(|problem| (path, problem))?;
    }
    let era = solution.era.as_deref().map(eras::read).transpose();
    let era = era.map_err(|problem| (path.key("era"), problem))?;
    let set =
        Vec::from_iter(solution.set.0.iter().map(|(name, Setting(value))| (name.clone(), value.clone())));
    allows_changes(challenge, era.map(|era| era.release), &set).map_err(|problem| (path.clone(), problem))
}

/// Checks that a step is a wait, or injects or ends one of the `faults`.
pub fn allows_kind(faults: &[FaultKind], step: &Step) -> Result<(), Problem> {
    let mut verbs = vec!["run_for"];
    for verb in faults.iter().flat_map(|fault| fault.verbs()) {
        if !verbs.contains(&verb) {
            verbs.push(verb);
        }
    }
    if !verbs.contains(&step.verb()) {
        let problem = Problem::new(format!("the step `{}` is not allowed here", step.verb()));
        return Err(problem.help(format!("expected {}", either(&verbs))));
    }
    Ok(())
}

/// Checks that a step is a wait, or injects or ends one of a challenge's faults in one of its nodes.
pub fn allows_step(challenge: &Challenge, names: &Names, step: &Step) -> Result<(), Problem> {
    allows_kind(&challenge.faults, step)?;
    if matches!(step, Step::RunFor(_)) {
        return Ok(());
    }
    if let Step::Restart(Restart { node, address, ready_after }) = step {
        let is_broker = names.brokers.iter().any(|broker| broker.name == node.to_string());
        let moves = challenge.new_addresses && is_broker;
        if moves && (*address != Some(NewAddress::New) || ready_after.is_some()) {
            let problem =
                Problem::new(format!("{node} gets a new address at each `restart` of this challenge"));
            return Err(problem.help(format!(r#"expected {{ "node": "{node}", "address": "new" }}"#)));
        }
        if !moves && (address.is_some() || ready_after.is_some()) {
            let problem = Problem::new("a `restart` with `address` or `ready_after` is not allowed here");
            return Err(problem.help("expected only the name of the node"));
        }
    }
    let nodes = &challenge.nodes;
    let hit = match step {
        Step::Cut(Cut { from, to, .. }) | Step::Heal(Link { from, to }) => {
            // Every link needs a listed end, so one of the two sides must consist of listed nodes.
            [from, to].map(|Many(side)| side.iter().map(Role::to_string).collect()).to_vec()
        }
        _ => vec![targets(step)],
    };
    if !nodes.is_empty() && !hit.iter().any(|side: &Vec<String>| side.iter().all(|node| nodes.contains(node)))
    {
        return Err(Problem::new(format!("the challenge allows faults only in {}", nodes.join(", "))));
    }
    Ok(())
}

/// Checks that a challenge offers another `release` and the settings in `set`, and allows that many changes.
pub fn allows_changes(challenge: &Challenge, release: Option<Release>, set: &[Given]) -> Result<(), Problem> {
    if let Some(release) = release
        && !challenge.releases.iter().any(|name| eras::read(name).is_ok_and(|era| era.release == release))
    {
        return Err(Problem::new(format!("the challenge does not offer Kafka {release}")));
    }
    for (name, value) in set {
        let values = challenge.switches.get(name).map_or(&[][..], |Many(values)| values);
        if !values.iter().any(|Setting(offered)| offered == value) {
            return Err(Problem::new(format!("the challenge does not offer `{name}={value}`")));
        }
    }
    let changes = set.len() + usize::from(release.is_some());
    match challenge.most_changes {
        Some(most) if changes > most as usize => {
            Err(Problem::new(format!("{changes} switches are changed, and the challenge allows {most}")))
        }
        _ => Ok(()),
    }
}
