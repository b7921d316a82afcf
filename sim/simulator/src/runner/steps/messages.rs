//! Executes the steps that hold, delay or drop network messages, and `release`, which ends them.

use super::Act;
use crate::base::facts::{MessageFate, MessageMatch, MessageRuleId, Side};
use crate::language::grammar::step::messages::{Delay, Messages};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::runner::{At, EffectTracker, Needs, Runner, Stop};
use kafka::messages::ApiKey;

impl Messages {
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

impl Act<Messages> for verb::Hold {
    fn act(which: &Messages, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        which.add_rule("hold", MessageFate::Hold, run, &at.argument)
    }

    fn needs(_: &Messages, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        needs_a_match(run)
    }
}

impl Act<Messages> for verb::Drop {
    fn act(which: &Messages, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        which.add_rule("drop", MessageFate::Drop, run, &at.argument)
    }

    fn needs(_: &Messages, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        needs_a_match(run)
    }
}

impl Act<Delay> for verb::Delay {
    fn act(delay: &Delay, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (verb, fate) =
            (format!("delay by {duration}", duration = delay.by), MessageFate::Delay(delay.by.0));
        delay.messages().add_rule(&verb, fate, run, &at.argument)
    }

    fn needs(_: &Delay, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        needs_a_match(run)
    }
}

/// Returns whether a `release` step ends a given `hold`, `delay` or `drop` step. `wanted` is the name to release, or
/// `all`. `own` is the name of the `hold`, `delay` or `drop` step, if it has one.
fn is_released_by(wanted: &str, own: Option<&str>) -> bool {
    wanted == "all" || own == Some(wanted)
}

impl Act<String> for verb::Release {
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
