//! Finds the real clients that steps name.

use super::Step;
use crate::base::nodes::CLIENT_PREFIX;
use crate::language::grammar::words::Role;

/// Returns the `client.id` of each real client that the steps name.
pub fn named_client_ids(steps: &[Step]) -> Vec<&str> {
    let mut ids = Vec::new();
    for step in steps {
        let ends: Vec<&Role> = match step.bare() {
            Step::Skip(skip) => skip.expire.0.iter().collect(),
            Step::Cut(cut) => cut.from.0.iter().chain(&cut.to.0).collect(),
            Step::Heal(link) => link.from.0.iter().chain(&link.to.0).collect(),
            Step::SlowLink(link) => link.from.0.iter().chain(&link.to.0).collect(),
            Step::Reset(reset) => reset.between.iter().collect(),
            Step::Hold(which) | Step::Drop(which) => which.from.iter().chain(&which.to).collect(),
            Step::Delay(which) => which.from.iter().chain(&which.to).collect(),
            Step::Respond(respond) => respond.from.iter().collect(),
            Step::Evict(victim) | Step::FenceProducer(victim) | Step::TimeOutTransaction(victim) => {
                victim.from.iter().collect()
            }
            Step::When(when) => {
                ids.extend(named_client_ids(&when.steps));
                continue;
            }
            _ => continue,
        };
        for end in ends.into_iter().flat_map(Role::entries) {
            if let Role::Node(name) = end
                && let Some(client_id) = name.strip_prefix(CLIENT_PREFIX)
            {
                ids.push(client_id);
            }
        }
    }
    ids
}
