//! Simplifies the keys with which steps describe a cut, a link or an address.

use simulator::language::grammar::step::{NewAddress, Step};

/// Returns copies of a step that each have the default in one of these keys, or a simpler value.
pub fn plainer(step: &Step) -> Vec<Step> {
    match step {
        Step::Cut(cut) => changed(
            cut,
            Step::Cut,
            &[|cut| cut.answer = None, |cut| cut.proxy = false, |cut| cut.listener = None],
        ),
        Step::SlowLink(link) if link.loss.is_some() && (link.latency.is_some() || link.jitter.is_some()) => {
            changed(
                link,
                Step::SlowLink,
                &[|link| link.loss = None, |link| (link.latency, link.jitter) = (None, None)],
            )
        }
        Step::Restart(restart) => changed(
            restart,
            Step::Restart,
            &[
                |restart| restart.address = None,
                |restart| restart.address = restart.address.take().and(Some(NewAddress::New)),
                |restart| restart.ready_after = None,
            ],
        ),
        Step::RollingRestart(roll) => {
            changed(roll, Step::RollingRestart, &[|roll| roll.address = None, |roll| roll.ready_after = None])
        }
        _ => Vec::new(),
    }
}

/// Returns a step for each of the changes that has an effect on its argument.
fn changed<T: Clone + PartialEq>(argument: &T, verb: fn(T) -> Step, changes: &[fn(&mut T)]) -> Vec<Step> {
    let with = |change: &fn(&mut T)| {
        let mut plain = argument.clone();
        change(&mut plain);
        (plain != *argument).then(|| verb(plain))
    };
    changes.iter().filter_map(with).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::step_list::parse_list;

    fn steps(json: &str) -> Vec<Step> {
        parse_list(&format!("[{json}]")).expect("the steps are valid").scenario.steps.clone()
    }

    #[test]
    fn each_key_is_simplified_by_itself() {
        for (step, simpler) in [
            (
                r#"{"restart": {"node": "broker-1", "address": "former of broker-0", "ready_after": "1s"}}"#,
                r#"{"restart": {"node": "broker-1", "ready_after": "1s"}},
                   {"restart": {"node": "broker-1", "address": "new", "ready_after": "1s"}},
                   {"restart": {"node": "broker-1", "address": "former of broker-0"}}"#,
            ),
            (
                r#"{"cut": {"from": "broker-0", "to": "broker-1", "listener": "brokers", "proxy": true}}"#,
                r#"{"cut": {"from": "broker-0", "to": "broker-1", "listener": "brokers"}},
                   {"cut": {"from": "broker-0", "to": "broker-1", "proxy": true}}"#,
            ),
            (r#"{"restart": "broker-1"}"#, ""),
            (r#"{"slow_link": {"from": "broker-0", "to": "broker-1", "loss": "5%"}}"#, ""),
        ] {
            assert_eq!(plainer(&steps(step)[0]), steps(simpler), "{step}");
        }
    }
}
