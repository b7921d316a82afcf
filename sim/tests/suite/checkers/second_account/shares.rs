//! Compares the fate of each record in a share group with how often the group's consumers received it.
//!
//! A leader can acquire a record for a response that never arrives, so the number of deliveries has only a lower bound.

use super::seen::{Seen, records_within};
use serde_json::Value;
use simulator::history::accounts::audit::RecordFate;
use simulator::simulation::application_log::What;
use std::collections::BTreeMap;

pub fn compare(seen: &Seen<'_>, accounts: &Value) -> Vec<String> {
    let mut received = BTreeMap::<_, u64>::new();
    for entry in seen.log {
        let (What::ShareFetch(response), Some(group)) = (&entry.what, &entry.group) else { continue };
        for fetched in response.fetched.values().flatten() {
            for acquired in &fetched.acquired {
                for record in records_within(&fetched.batches, &acquired.offsets) {
                    *received.entry((&**group, record.key, record.value, record.offset.0)).or_default() += 1;
                }
            }
        }
    }
    let mut differences = Vec::new();
    for account in accounts.as_array().into_iter().flatten() {
        let group = account["group"].as_str().expect("an account has a group");
        let entries = account["records"].as_array().expect("an account has records");
        for (_, record, _) in seen.sends().filter(|(_, _, send)| send.fate == RecordFate::Kept) {
            let Some((partition, offset)) = record.acknowledged_at() else { continue };
            if account["partition"] != partition.to_string() {
                continue;
            }
            let times =
                received.get(&(group, record.key.clone(), record.value.clone(), offset)).unwrap_or(&0);
            let is_own =
                |entry: &&Value| (entry["first"].as_i64()..=entry["last"].as_i64()).contains(&Some(offset));
            let Some(entry) = entries.iter().find(is_own) else { continue };
            let fits = match entry["fate"].as_str().expect("a record has a fate") {
                "accepted" => *times > 0,
                // A skipped record can have been received, and not acknowledged.
                "before_start" => *times == 0,
                _ => true,
            };
            if !fits || entry["deliveries"].as_u64() < Some(*times) {
                differences.push(format!(
                    "JSON: group {group} received {partition} #{offset} {times} times, but has {entry}"
                ));
                break;
            }
        }
    }
    differences
}
