//! Executes the step `skip`, which lets time pass at once in `trial serve`.

use super::Act;
use crate::language::grammar::step::skip::Skip;
use crate::language::grammar::step::verb;
use crate::runner::{At, Runner, Stop};
use kafka::ids::NodeId;

impl Skip {
    /// Adds the step's heading to the story. Returns the nodes whose group members send no heartbeats.
    pub(crate) fn begin(&self, run: &mut Runner<'_>, at: &At<'_>) -> Result<Vec<NodeId>, Stop> {
        let found = self.expire.0.iter().map(|client| run.find(client, &at.argument));
        let (nodes, names): (Vec<NodeId>, Vec<String>) = found.collect::<Result<_, _>>()?;
        let without = if names.is_empty() { "" } else { ", without heartbeats of " };
        run.heading(&format!("skip {}{without}{}", self.span, names.join(", ")));
        Ok(nodes)
    }
}

impl Act<Skip> for verb::Skip {
    fn act(skip: &Skip, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        skip.begin(run, at)?;
        let until = run.wait(skip.span.0);
        run.advance(until, at.step, &|_| false).map(drop)
    }
}
