//! Checks the steps that hold, delay or drop network messages, and `release`, which ends them.

use super::Verb;
use crate::language::check::effects::{ALLOW, EffectContext};
use crate::language::check::eras::has_quorum;
use crate::language::check::mentions::link_end;
use crate::language::check::names::Names;
use crate::language::grammar::step::messages::{Delay, Messages};
use crate::language::grammar::step::{Step, verb};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::era::RELEASES;
use kafka::messages::ApiKey;
use kafka::time::Micros;

impl Messages {
    fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
        if let Some(api) = &self.api
            && ApiKey::called(api).is_none()
        {
            let problem = Problem::new(format!("there is no API `{api}`"));
            let known = ApiKey::ALL.iter().map(|api| api.name());
            return Err((path.key("api"), problem.near_or_list(api, known)));
        }
        if self.count == Some(0) {
            return Err((
                path.key("count"),
                Problem::new("`count`, the number of messages that this step affects, must be at least 1"),
            ));
        }
        let ends = [("from", &self.from), ("to", &self.to)].into_iter();
        let mut given = ends.filter_map(|(key, end)| Some((key, end.as_ref()?)));
        given.try_for_each(|(key, end)| link_end(names, end, &path.key(key)))
    }

    /// Checks that at least one of the scenario's Kafka releases has the API that this message filter names.
    fn effect(&self, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        let Some(api) = self.api.as_deref().and_then(ApiKey::called) else { return Ok(()) };
        if api == ApiKey::BrokerHeartbeat && !whole.eras.iter().any(|era| has_quorum(whole.scenario, era)) {
            let problem =
                Problem::new("BrokerHeartbeat is only used with KRaft, but this cluster uses ZooKeeper");
            let help = "to end a broker's session, use a `fence` step (ZooKeeper or KRaft), or a `cut` step \
                 between the broker and `zookeeper`";
            return Err((path.key("api"), problem.help(help).help(ALLOW)));
        }
        let has = |era| whole.releases(era).any(|release| api.newest_version(release).is_some());
        // A scenario can run on several Kafka releases, and a step may be meant for only some of them. It is therefore
        // enough that one release has the API.
        let (false, Some(era)) = (whole.eras.iter().any(has), whole.eras.first()) else { return Ok(()) };
        let (release, api_name) = (era.release, api.name());
        let problem = Problem::new(format!(
            "Kafka {release} has no {api_name} API, so no message can match this step's filter"
        ));
        let mut with_it = RELEASES.iter().filter(|release| api.newest_version(**release).is_some());
        let problem = match (with_it.next(), with_it.next_back()) {
            (Some(since), Some(last)) if Some(last) != RELEASES.last() => {
                problem.help(format!("the {api_name} API exists in Kafka releases {since} to {last}"))
            }
            (Some(since), _) => problem.help(format!("the {api_name} API exists in Kafka {since} and later")),
            (None, _) => problem,
        };
        Err((path.key("api"), problem.help(ALLOW)))
    }
}

impl Verb<Messages> for verb::Hold {
    fn names(which: &Messages, names: &mut Names, path: &Path) -> Result<(), Found> {
        names.message_rule(which.name.as_ref(), path)
    }

    fn check(which: &Messages, names: &Names, path: &Path) -> Result<(), Found> {
        which.check(names, path)
    }

    fn effect(which: &Messages, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        which.effect(whole, path)
    }
}

impl Verb<Messages> for verb::Drop {
    fn names(which: &Messages, names: &mut Names, path: &Path) -> Result<(), Found> {
        names.message_rule(which.name.as_ref(), path)
    }

    fn check(which: &Messages, names: &Names, path: &Path) -> Result<(), Found> {
        which.check(names, path)
    }

    fn effect(which: &Messages, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        which.effect(whole, path)
    }
}

impl Verb<Delay> for verb::Delay {
    fn names(delay: &Delay, names: &mut Names, path: &Path) -> Result<(), Found> {
        names.message_rule(delay.name.as_ref(), path)
    }

    fn check(delay: &Delay, names: &Names, path: &Path) -> Result<(), Found> {
        delay.messages().check(names, path)
    }

    fn effect(delay: &Delay, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        if delay.by.0 == Micros::ZERO {
            return Err((path.key("by"), Problem::new("a message delay of 0 has no effect").help(ALLOW)));
        }
        delay.messages().effect(whole, path)
    }
}

impl Verb<String> for verb::Release {
    fn check(name: &String, names: &Names, path: &Path) -> Result<(), Found> {
        if name == "all" || names.message_rules.contains(name) {
            return Ok(());
        }
        let known = names.message_rules.iter().map(String::as_str).chain(["all"]);
        let problem = Problem::new(format!("no `hold`, `delay` or `drop` step has the name `{name}`"));
        let problem = match names.message_rules.is_empty() {
            true => problem.help(
                "give the `hold`, `delay` or `drop` step a name with `as`, or write {\"release\": \"all\"}",
            ),
            false => problem.near_or_list(name, known),
        };
        Err((path.clone(), problem))
    }

    fn effect(name: &String, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        let holds = |step: &Step| step.bare().rule_name().is_some();
        if name != "all" || whole.steps.iter().any(|(step, _)| holds(step)) {
            return Ok(());
        }
        let problem =
            Problem::new("there is nothing to release: the scenario has no `hold`, `delay` or `drop` step");
        Err((path.clone(), problem.help(ALLOW)))
    }

    fn needs_time(_: &String) -> bool {
        false
    }
}
