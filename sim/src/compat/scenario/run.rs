//! The result of a run.

use kafka::era::Era;
use simulator::compat::convert::Convert;
use simulator::compat::grammar::{Scenario, ValidScenario};
use simulator::engine::kernel::probe::Probe;
use simulator::scenarios::run as working;
use simulator::simulation::World;
use std::sync::Arc;

#[doc(hidden)]
pub use simulator::compat::case::Gone;
#[doc(hidden)]
pub use simulator::scenarios::run::{Aborted, Budget, Fork, Going, Keep, Onlooker};
pub use simulator::scenarios::run::{RunResult, Unmet};

/// Shortens the lifetime of an onlooker to that of a converted scenario, as the working functions require.
fn shortened<'long: 'short, 'short>(onlooker: Option<Onlooker<'long>>) -> Option<Onlooker<'short>> {
    onlooker.map(|onlooker| onlooker as Onlooker<'short>)
}

#[doc(hidden)]
pub fn realise<'a>(
    ready: &'a ValidScenario,
    era: &'a Era,
    seed: u64,
    record: bool,
    budget: Budget,
    onlooker: Option<Onlooker<'a>>,
) -> (RunResult, Scenario) {
    Convert::from_working(working::realise(
        &ready.to_working(),
        era,
        seed,
        record,
        budget,
        shortened(onlooker),
    ))
}

#[doc(hidden)]
pub fn run(ready: &ValidScenario, era: &Era, seed: u64, record: bool) -> Result<RunResult, Box<Aborted>> {
    working::run(&ready.to_working(), era, seed, record)
}

#[doc(hidden)]
pub fn run_kept<'a>(
    ready: &'a ValidScenario,
    era: &'a Era,
    seed: u64,
    onlooker: Option<Onlooker<'a>>,
) -> Result<RunResult, Box<Aborted>> {
    working::run_kept(&ready.to_working(), era, seed, shortened(onlooker))
}

#[doc(hidden)]
pub fn run_measured(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    record: bool,
) -> Result<RunResult, Box<Aborted>> {
    working::run_measured(&ready.to_working(), era, seed, record)
}

#[doc(hidden)]
pub fn run_prepared(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    record: bool,
    budget: Budget,
    prepare: &dyn Fn(&mut World),
) -> Result<RunResult, Box<Aborted>> {
    working::run_prepared(&ready.to_working(), era, seed, record, budget, prepare)
}

#[doc(hidden)]
pub fn run_probed(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    probe: &Arc<Probe>,
) -> Result<RunResult, Box<Aborted>> {
    working::run_probed(&ready.to_working(), era, seed, probe)
}

#[doc(hidden)]
pub fn run_regardless(ready: &ValidScenario, era: &Era, seed: u64) -> Option<RunResult> {
    working::run_regardless(&ready.to_working(), era, seed)
}

#[doc(hidden)]
pub fn run_regardless_within(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    budget: Budget,
) -> Option<RunResult> {
    working::run_regardless_within(&ready.to_working(), era, seed, budget)
}

#[doc(hidden)]
pub fn run_watched<'a>(
    ready: &'a ValidScenario,
    era: &'a Era,
    seed: u64,
    record: bool,
    onlooker: Onlooker<'a>,
) -> Result<RunResult, Box<Aborted>> {
    working::run_watched(&ready.to_working(), era, seed, record, onlooker)
}

#[doc(hidden)]
pub fn run_within(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    record: bool,
    budget: Budget,
) -> Result<RunResult, Box<Aborted>> {
    working::run_within(&ready.to_working(), era, seed, record, budget)
}

#[doc(hidden)]
pub fn go<'a>(ready: &'a ValidScenario, era: &'a Era, seed: u64, going: Going<'a>) -> Gone {
    let Going { record, count_notes, budget, onlooker, forgiving, keep, from, reseed } = going;
    let onlooker = shortened(onlooker);
    let going = Going { record, count_notes, budget, onlooker, forgiving, keep, from, reseed };
    Convert::from_working(working::go(&ready.to_working(), era, seed, going))
}

#[doc(hidden)]
pub fn seed_of(ready: &ValidScenario, asked: Option<u64>) -> u64 {
    working::seed_of(&ready.to_working(), asked)
}

#[doc(hidden)]
pub fn first_era(ready: &ValidScenario) -> &Era {
    ready.asked.as_ref().unwrap_or(&ready.eras[0])
}

#[doc(hidden)]
pub mod plan {
    use kafka::era::Era;
    use simulator::compat::convert::Convert;
    use simulator::compat::grammar::ValidScenario;
    use simulator::scenarios::run::plan as working;

    pub use simulator::scenarios::run::plan::ClusterPlan as Plan;

    pub fn plan(ready: &ValidScenario, era: &Era) -> Plan {
        working::plan(&ready.to_working(), era)
    }
}
