//! Executes the steps `show` and `introduce`, which tell the page of a run what to draw. They do not affect the run.

use super::Act;
use crate::base::facts::EventId;
use crate::language::grammar::step::picture::{PicturePart, Show};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Many;
use crate::runner::{At, Runner, Stop};
use crate::story::presentation::Point;
use kafka::rules::original_name;

impl Act<Show> for verb::Show {
    fn act(show: &Show, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        let (at, partition) = (run.world.now(), show.partition.as_ref().map(|of| of.0.to_string()));
        let event = EventId(run.world.events().saturating_sub(1));
        run.world.recorder.present(|presentation, remarks| {
            presentation.point = Some(Point { view: show.view.word(), partition, at, event, remarks });
            presentation.rules = show
                .rules
                .as_ref()
                .map(|rules| rules.iter().map(|rule| original_name(rule).to_owned()).collect());
        });
        Ok(())
    }
}

impl Act<Many<PicturePart>> for verb::Introduce {
    fn act(Many(parts): &Many<PicturePart>, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.world.recorder.present(|presentation, remarks| {
            presentation.introduced.extend(parts.iter().map(|part| (part.word(), remarks)));
        });
        Ok(())
    }
}
