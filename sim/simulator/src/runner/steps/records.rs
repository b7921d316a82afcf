//! Executes the step `records`, which sets the timestamps, keys and tombstones of later records.

use super::Act;
use crate::language::check::names::ClientKind;
use crate::language::grammar::step::records::{KeyDistribution, Keys, RecordTimestamp, Records};
use crate::language::grammar::step::verb;
use crate::runner::record_styles::Style;
use crate::runner::{At, Runner, Stop};

impl Records {
    fn heading(&self) -> String {
        let mut parts: Vec<String> = self.timestamp.iter().map(RecordTimestamp::to_string).collect();
        parts.extend(self.keys.map(|Keys { count, distribution }| match distribution {
            _ if count == 1 => "the same key (key-0)".to_owned(),
            KeyDistribution::Uniform => format!("{count} keys (uniform distribution)"),
            KeyDistribution::Zipf => format!("{count} keys (Zipf distribution)"),
            KeyDistribution::RoundRobin => format!("{count} keys (used in round-robin order)"),
        }));
        parts.extend(self.tombstones.map(|share| format!("{}% tombstones", share.get())));
        if parts.is_empty() {
            parts.push("current timestamps, no generated keys and no tombstones".to_owned());
        }
        let record_options = parts.join(", ");
        match self.by.as_ref().map(|by| by.0.join(", ")) {
            Some(producers) => format!("in later steps, records from {producers} have {record_options}"),
            None => format!("in later steps, produced records have {record_options}"),
        }
    }
}

impl Act<Records> for verb::Records {
    fn act(records: &Records, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.minor_heading(&records.heading());
        let style = Style::of(records);
        for client in &run.ready.names.clients {
            if client.kind == ClientKind::Producer && records.applies_to(&client.name) {
                let producer = run.world.nodes.find(&client.name).expect("clients are nodes");
                run.sends.styles.set(producer, style.clone());
            }
        }
        Ok(())
    }
}
