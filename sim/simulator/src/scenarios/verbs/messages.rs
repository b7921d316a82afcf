//! The scenario steps that hold, delay or drop network messages, and the `release` step, which ends their effect.

use super::{Verb, verb};
use crate::base::facts::{MessageFate, MessageMatch, MessageRuleId, Side};
use crate::scenarios::check::effects::{ALLOW, EffectContext};
use crate::scenarios::check::mentions::link_end;
use crate::scenarios::eras::has_quorum;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, EffectTracker, Needs, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::step::Step;
use crate::scenarios::syntax::strict::objects;
use crate::scenarios::words::{Role, Span};
use kafka::era::RELEASES;
use kafka::messages::ApiKey;
use kafka::time::Micros;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A filter that selects the network messages that a scenario step holds, delays or drops.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Messages {
    /// The Kafka API name, such as `Fetch`. Default: any API.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub api: Option<String>,
    /// The node that sends the request. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Role>,
    /// The node that receives the request. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Role>,
    /// If true, the step affects the responses to the matching requests instead of the requests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub response: bool,
    /// The number of matching messages to affect. Default: all.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// A name for this step. A later `release` step can use the name to end this step's effect.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// A filter that selects messages, and the delay to add to them.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Delay {
    /// The Kafka API name, such as `Fetch`. Default: any API.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub api: Option<String>,
    /// The node that sends the request. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Role>,
    /// The node that receives the request. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Role>,
    /// If true, the step affects the responses to the matching requests instead of the requests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub response: bool,
    /// The number of matching messages to affect. Default: all.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// A name for this step. A later `release` step can use the name to end this step's effect.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The delay that is added to each matching message.
    pub by: Span,
}

objects!(Messages, Delay);

impl Delay {
    /// Creates a `delay` step, which delays the network messages that match the filter `messages` by the duration `by`.
    pub fn of(messages: Messages, by: Span) -> Delay {
        let Messages { api, from, to, response, count, name } = messages;
        Delay { api, from, to, response, count, name, by }
    }

    /// Returns the filter that selects which network messages this `delay` step delays.
    pub fn messages(&self) -> Messages {
        let Delay { api, from, to, response, count, name, by: _ } = self.clone();
        Messages { api, from, to, response, count, name }
    }
}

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

    /// Installs this message filter in the simulated network. From then on, matching messages are held, delayed or
    /// dropped; the parameter `fate` selects which.
    fn add_rule(
        &self,
        hold_delay_or_drop: &str,
        fate: MessageFate,
        run: &mut Runner<'_>,
        path: &Path,
    ) -> Result<(), Stop> {
        let end = |role: &Option<Role>, key: &str| match role {
            Some(role) => run.find(role, &path.key(key)).map(|(node, called)| (Some(node), called)),
            None => Ok((None, "any node".to_owned())),
        };
        let (from, sender) = end(&self.from, "from")?;
        let (to, receiver) = end(&self.to, "to")?;
        let api = self.api.as_ref().map(|name| ApiKey::called(name).expect("API names were validated"));
        let messages = match (api, self.response) {
            (None, false) => "requests".to_owned(),
            (None, true) => "responses to requests".to_owned(),
            (Some(api), false) => format!("{api_name} requests", api_name = api.name_in(run.era)),
            (Some(api), true) => format!("responses to {api_name} requests", api_name = api.name_in(run.era)),
        };
        let mut heading = format!("{hold_delay_or_drop} {messages} from {sender} to {receiver}");
        heading.extend(self.count.map(|count| match count {
            1 => " (affects one message)".to_owned(),
            _ => format!(" (affects {count} messages)"),
        }));
        heading.extend(self.name.as_ref().map(|step_name| format!(" (step name: {step_name})")));
        run.heading(&heading);
        let side = if self.response { Side::Response } else { Side::Request };
        let matches = MessageMatch { api, side, from, to, count: self.count };
        let rule = run.world.add_message_rule(matches, fate);
        run.message_rules.push((self.name.clone(), rule));
        Ok(())
    }
}

/// Returns what must happen for the most recent `hold`, `delay` or `drop` step to count as having an effect: at least
/// one network message must match that step's filter.
fn needs_a_match(run: &Runner<'_>) -> Option<Needs> {
    run.message_rules.last().map(|(_, rule)| Needs::Message(*rule))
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

    fn act(which: &Messages, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        which.add_rule("hold", MessageFate::Hold, run, &at.argument)
    }

    fn needs(_: &Messages, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        needs_a_match(run)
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

    fn act(which: &Messages, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        which.add_rule("drop", MessageFate::Drop, run, &at.argument)
    }

    fn needs(_: &Messages, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        needs_a_match(run)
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

    fn act(delay: &Delay, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (verb, fate) =
            (format!("delay by {duration}", duration = delay.by), MessageFate::Delay(delay.by.0));
        delay.messages().add_rule(&verb, fate, run, &at.argument)
    }

    fn needs(_: &Delay, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        needs_a_match(run)
    }
}

impl Step {
    /// If a `release` step can end this step, returns the step's `as` key.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn rule_name(&self) -> Option<&Option<String>> {
        match self {
            Step::Hold(messages) | Step::Drop(messages) => Some(&messages.name),
            Step::Delay(delay) => Some(&delay.name),
            Step::Respond(respond) => Some(&respond.name),
            Step::Evict(victim) | Step::FenceProducer(victim) | Step::TimeOutTransaction(victim) => {
                Some(&victim.name)
            }
            Step::KillInstance(step)
            | Step::PowerOffInstance(step)
            | Step::StopInstance(step)
            | Step::PauseInstance(step)
            | Step::AddInstance(step) => Some(&step.name),
            _ => self.at_server().map(|step| &step.name),
        }
    }
}

/// Returns whether a `release` step ends a given `hold`, `delay` or `drop` step. `wanted` is the name to release, or
/// `all`. `own` is the name of the `hold`, `delay` or `drop` step, if it has one.
fn is_released_by(wanted: &str, own: Option<&str>) -> bool {
    wanted == "all" || own == Some(wanted)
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

    fn ends(name: &String, run: &Runner<'_>, earlier: &mut EffectTracker) {
        let rules = run.message_rules.iter().filter(|(own, _)| is_released_by(name, own.as_deref()));
        let rules: Vec<MessageRuleId> = rules.map(|(_, rule)| *rule).collect();
        run.check_ended(earlier, |needs| matches!(needs, Needs::Message(rule) if rules.contains(rule)));
    }

    fn no_effect(name: &String, run: &Runner<'_>) -> Option<String> {
        let nothing = !run.message_rules.iter().any(|(own, _)| is_released_by(name, own.as_deref()));
        nothing.then(|| {
            "nothing to release: no matching `hold`, `delay` or `drop` step is active at this point"
                .to_owned()
        })
    }

    fn act(name: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        // Runs of randomly generated scenarios skip the steps that cannot be executed. If the `hold`, `delay` or `drop`
        // step that this `release` step names was skipped, there is nothing to release. Return an error, so that the
        // `release` step is skipped too.
        let is_known = run.message_rules.iter().any(|(own, _)| own.as_deref() == Some(name));
        if run.is_lenient() && name != "all" && !is_known {
            let problem = Problem::new(format!("no `hold`, `delay` or `drop` step `{name}` is active"));
            return Err(Stop::Bad((at.argument.clone(), problem)));
        }
        run.heading(&format!("release {name}"));
        let all = std::mem::take(&mut run.message_rules);
        let (released, left) = all.into_iter().partition(|(own, _)| is_released_by(name, own.as_deref()));
        run.message_rules = left;
        let released: Vec<(Option<String>, MessageRuleId)> = released;
        released.into_iter().for_each(|(_, rule)| run.world.remove_message_rule(rule));
        Ok(())
    }
}
