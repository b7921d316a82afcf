//! Executes the step `call`, in which a Rust test saves a call that its own code has made on a client.

use super::Act;
use crate::language::grammar::step::calls::Call;
use crate::language::grammar::step::verb;
use crate::runner::{At, Runner, Stop};

impl Act<Call> for verb::Call {
    fn act(call: &Call, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.schedule_call(call);
        Ok(())
    }
}
