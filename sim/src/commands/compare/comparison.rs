//! Compares a recording of a real Kafka cluster with the behaviour of the simulated cluster.
//!
//! 1. Each recorded step is first replayed with default timing. If the result differs from the recording, the search
//!    tries other timings one by one, such as a slow link.
//! 2. If no timing matches a step, the search backtracks and tries other timings for an earlier step. That earlier step
//!    did match, but a race in it may still have ended differently than on the real cluster.
//! 3. After backtracking, the step that did not match is retried only with default timing. This shortcut saves time. If
//!    the first half of the search finds no match, the second half starts again without the shortcut.
//! 4. The search has two limits: the number of replayed steps, and the amount of work. Work is counted in simulated
//!    events and state reads, so it is the same on every machine.
//! 5. At either limit, the search reports the attempt that matched the most steps. In a tie, the attempt with the
//!    fewest differing values wins.

use super::facts::{About, Facts, NOTHING};
use super::file::{Recording, Step};
use super::play::{CHECK_INTERVAL, Player};
use super::play_transactions::first_controllers;
use super::race::Race;
use super::seen::{Kind, Seen, Whole};
use super::{answers, missing, observe, race_candidates};
use kafka::collections::SortedSet;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;
use simulator::runner::observe::ClusterView;
use simulator::simulation::World;
use simulator::story::recorder::Recorder;

/// The maximum number of steps to replay, including repeats, for one recording of a real ZooKeeper cluster. Steps are
/// repeated with different timings until the simulator matches the recording.
pub const BUDGET: u32 = 1500;
/// The maximum number of steps to replay, including repeats, for one recording of a real KRaft cluster. Steps are
/// repeated with different timings until the simulator matches the recording. The limit is lower than for ZooKeeper,
/// because a KRaft cluster has more processes to simulate and fewer races.
pub const BUDGET_OF_QUORUM: u32 = 300;
/// The maximum work to spend on the search for timings that match one recording of a real cluster. Each simulated event
/// is one unit of work. So is each read of a state value while the replay waits for a stable cluster. Reaching this
/// limit takes a few seconds of real time.
const WORK: u64 = 3_000_000;

/// The result of comparing a recording of a real cluster with the simulated cluster.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The number of state values that are equal in the real and the simulated cluster.
    pub equal: usize,
    /// The timing changes, such as a slow link, that the simulated cluster needed to match the real one. Each has the
    /// step number (from 1) and a description.
    pub forced: Vec<(usize, String)>,
    /// The step in which the simulated cluster could not be made to match the real one, if any.
    pub difference: Option<Difference>,
    /// A Kafka feature that the real cluster used and the simulator lacks. If set, the two clusters were not compared.
    pub needs: Option<String>,
}

/// A step in which the simulated cluster differs from the recorded real cluster.
#[derive(Clone, Debug)]
pub struct Difference {
    /// The number of the recorded step that differs, from 1. The final shutdown of all brokers counts as one more step.
    pub step: usize,
    /// The description, from the recording file, of the step in which the simulated and the real cluster differ.
    pub words: String,
    /// The state values that differ. Each entry has four strings:
    ///
    /// 1. The value's name, such as `active controller`.
    /// 2. The real cluster's value.
    /// 3. The simulated cluster's value.
    /// 4. The value's location in the recording file.
    pub facts: Vec<(String, String, String, String)>,
}

/// Replays a recording of a real cluster on a simulated cluster, and compares the states of the two clusters.
pub fn compare(recording: &Recording) -> Comparison {
    let budget = if recording.controllers.is_empty() { BUDGET } else { BUDGET_OF_QUORUM };
    compare_within(recording, budget)
}

/// Compares a recording of a real cluster with the simulated cluster, like [`compare`], but replays at most `budget`
/// steps. A step counts again each time that it is retried with a different timing.
///
/// # Panics
/// If `budget` is 0.
pub fn compare_within(recording: &Recording, budget: u32) -> Comparison {
    assert!(budget > 0, "the comparison budget must allow at least one step to be replayed");
    let needs = missing::part(recording).map(str::to_owned);
    if needs.is_some() {
        return Comparison { equal: 0, forced: Vec::new(), difference: None, needs };
    }
    simulator::engine::kernel::host::host(0, || {
        let candidates = first_controllers(recording);
        let budget = budget.div_ceil(candidates.len() as u32);
        let work = WORK / candidates.len() as u64;
        let mut deepest = None;
        for first in &candidates {
            let half = budget.div_ceil(2);
            let mut search = TimingSearch {
                recording,
                budget: half,
                work: work / 2,
                deepest,
                unmatched_steps: Some(SortedSet::new()),
            };
            let player = Player::new(recording, *first);
            let found = search.all_steps(&player).or_else(|| {
                (search.budget, search.unmatched_steps) = (search.budget + budget / 2, None);
                search.work += work / 2;
                search.all_steps(&player)
            });
            if let Some((equal, mut forced)) = found {
                if *first != candidates[0] {
                    forced.push((1, format!("broker-{first} is the initial controller")));
                }
                forced.reverse();
                return Comparison { equal, forced, difference: None, needs: None };
            }
            deepest = search.deepest;
        }
        let ((equal, forced), difference) =
            deepest.expect("a failed search for matching timings has stored the step that differs");
        Comparison { equal, forced, difference: Some(difference), needs: None }
    })
}

/// The state of the simulated cluster after a step.
pub struct Shown {
    /// The description of the step, copied from the recording of the real cluster.
    pub words: String,
    /// The results of a replayed step's operations, and the simulated cluster's state after the step.
    pub facts: Facts,
}

/// Replays a recording of a real cluster with default timing, without comparing, and returns the state after each step.
pub fn show(recording: &Recording) -> Vec<Shown> {
    simulator::engine::kernel::host::host(0, || {
        let mut player = Player::new(recording, first_controllers(recording)[0]);
        let mut all = Vec::new();
        for step in &recording.steps {
            let mut facts = player.step(step, &Race::default());
            facts.extend(player.facts());
            all.push(Shown { words: step.words.clone(), facts });
        }
        if recording.last.is_some() {
            let race = race_candidates::of_final_shutdown(&player.running()).swap_remove(0);
            player.stop(&race);
            all.push(Shown { words: "all brokers are stopped".to_owned(), facts: player.facts() });
        }
        all
    })
}

/// The result of replaying a recording of a real cluster with default timing, with a trace of its events.
pub struct Played {
    /// The simulated cluster after the last step, including the history of its state.
    pub world: World,
}

/// Replays a recording of a real cluster with default timing, and keeps a trace of the events and the history of the
/// cluster's state.
///
/// # Errors
/// If the recording needs a feature that the simulator lacks.
pub fn play_kept(recording: &Recording) -> Result<Played, Problem> {
    if let Some(missing_feature) = missing::part(recording) {
        let file = &recording.source.name;
        return Err(Problem::new(format!(
            "the recording {file} cannot be replayed: it needs {missing_feature}, which Trial lacks"
        )));
    }
    Ok(simulator::engine::kernel::host::host(0, || {
        let mut player = Player::new(recording, first_controllers(recording)[0]);
        player.world.recorder = Recorder::new(true);
        player.world.keep_moments();
        player.world.recorder.begin(ClusterView(&player.world).controller().0);
        player.world.begin_story();
        for (index, step) in recording.steps.iter().enumerate() {
            let words =
                if step.words.is_empty() { format!("step {}", index + 1) } else { step.words.clone() };
            player.world.recorder.step(player.world.now(), &words);
            player.step(step, &Race::default());
        }
        player.world.recorder.finish();
        Played { world: player.world }
    }))
}

struct TimingSearch<'a> {
    recording: &'a Recording,
    budget: u32,
    /// The work that the search may still spend to make the simulator match the recorded real cluster. Each simulated
    /// event is one unit of work. So is each read of a state value.
    work: u64,
    /// The best failed attempt to match the recording of the real cluster. The first element has the number of equal
    /// state values and the timing changes in the steps that matched. The second has the differences in the step that
    /// did not match.
    deepest: Option<(Found, Difference)>,
    /// The indexes of the recorded steps for which the search has tried every timing without matching the real cluster.
    /// To save time, later attempts replay these steps only with the default timing. `None` turns this shortcut off.
    unmatched_steps: Option<SortedSet<usize>>,
}

/// The summary of a replay that matched the recording of a real cluster:
/// - the number of state values that were equal;
/// - the timing changes, such as a slow link, that the simulator needed in order to match. Each is a step number and a
///   description, and the latest step comes first.
type Found = (usize, Vec<(usize, String)>);

impl<'a> TimingSearch<'a> {
    fn all_steps(&mut self, player: &Player<'a>) -> Option<Found> {
        self.go(0, player, 0, &mut Vec::new())
    }

    fn go(
        &mut self,
        index: usize,
        player: &Player<'a>,
        before: usize,
        trail: &mut Vec<(usize, String)>,
    ) -> Option<Found> {
        let step = self.recording.steps.get(index);
        let mut races = match (step, &self.recording.last) {
            (Some(step), _) => race_candidates::of_step(step, self.recording),
            (None, Some(_)) => race_candidates::of_final_shutdown(&player.running()),
            (None, None) => return Some((before, Vec::new())),
        };
        if self.unmatched_steps.as_ref().is_some_and(|unmatched_steps| unmatched_steps.contains(&index)) {
            races.truncate(1);
        }
        let mut was_equal = false;
        for race in races {
            // The work limit applies only to retries of a step. Otherwise it could stop a long recording from being
            // replayed to its end.
            let is_new = self.deepest.as_ref().is_none_or(|(_, deepest)| deepest.step <= index);
            if self.budget == 0 || self.work == 0 && !is_new {
                return None;
            }
            self.budget -= 1;
            let (events, began) = (player.world.events(), player.world.now());
            let mut player = player.clone();
            let (mut equal, mut differs) = match (step, &self.recording.last) {
                (Some(step), _) => played(&mut player, step, &race),
                (None, Some(last)) => {
                    player.stop(&race);
                    difference(last, &player.facts())
                }
                (None, None) => {
                    unreachable!("the function has already returned if there is no recorded step to replay")
                }
            };
            let checks = player.world.now().since(began).0 / CHECK_INTERVAL.0;
            let work = player.world.events() - events + checks * (equal + differs.len()) as u64;
            self.work = self.work.saturating_sub(if is_new { 0 } else { work });
            let mut words: Vec<String> = race.in_words().into_iter().collect();
            let late = |one: &Differs| {
                player.checkpoints.explain(player.recording, &player.world, &one.about, &one.recorded)
            };
            if let Some(late) =
                differs.iter().map(late).collect::<Option<Vec<String>>>().filter(|_| step.is_some())
            {
                equal += differs.drain(..).len();
                words.extend(late);
            }
            let forced = (!words.is_empty()).then(|| (index + 1, words.join("; ")));
            if !differs.is_empty() {
                self.note(index, before, trail, differs);
                continue;
            }
            was_equal = true;
            if step.is_none() {
                return Some((before + equal, forced.into_iter().collect()));
            }
            let length = trail.len();
            trail.extend(forced.clone());
            let rest = self.go(index + 1, &player, before + equal, trail);
            trail.truncate(length);
            if let Some((equal, mut all)) = rest {
                all.extend(forced);
                return Some((equal, all));
            }
        }
        if let Some(unmatched_steps) = self.unmatched_steps.as_mut().filter(|_| !was_equal) {
            unmatched_steps.insert(index);
        }
        None
    }

    /// Stores how a failed attempt differs from the recorded real cluster, if it is the best attempt so far. The final
    /// report shows only the best attempt.
    ///
    /// The best attempt matches the most steps. In a tie, the one with the fewest differing values wins.
    fn note(&mut self, index: usize, equal: usize, trail: &[(usize, String)], differs: Vec<Differs>) {
        let is_worse = |deepest: &Difference| {
            deepest.step > index + 1 || deepest.step == index + 1 && deepest.facts.len() <= differs.len()
        };
        if self.deepest.as_ref().is_some_and(|(_, deepest)| is_worse(deepest)) {
            return;
        }
        let (words, path) = match self.recording.steps.get(index) {
            Some(step) => (step.words.clone(), step.path.clone()),
            None => ("all brokers are stopped".to_owned(), Path::default().key("final")),
        };
        let with_place = |one: Differs| {
            let place = self.recording.place(one.place.as_ref().unwrap_or(&path));
            (one.about.to_string(), one.recorded, one.ours, place)
        };
        let facts = differs.into_iter().map(with_place).collect();
        let difference = Difference { step: index + 1, words, facts };
        self.deepest = Some(((equal, trail.to_vec()), difference));
    }
}

/// One state value that differs between the real and the simulated cluster.
struct Differs {
    about: About,
    recorded: String,
    ours: String,
    place: Option<Path>,
}

/// Replays a recorded step. Returns the number of state values that equal the real cluster's, and the values that
/// differ.
fn played(player: &mut Player<'_>, step: &Step, race: &Race) -> (usize, Vec<Differs>) {
    let results = player.step(step, race);
    let mut differs = Vec::new();
    let mut equal = 0;
    for (index, done) in step.operations.iter().enumerate() {
        let about = About::Told(index);
        let Some(recorded) = &done.told else { continue };
        let ours = results.get(&about).map_or(NOTHING, String::as_str);
        if answers::same(recorded, ours) {
            equal += 1;
        } else {
            let (recorded, ours, place) = (recorded.clone(), ours.to_owned(), Some(done.path.clone()));
            differs.push(Differs { about, recorded, ours, place });
        }
    }
    if let Some(then) = &step.then {
        let (same, more) = difference(then, &player.facts());
        equal += same;
        differs.extend(more);
    }
    (equal, differs)
}

/// Compares the state values of the real and the simulated cluster. Returns the number of equal values, and the values
/// that differ.
fn difference(seen: &Seen, ours: &Facts) -> (usize, Vec<Differs>) {
    let mut equal = 0;
    let mut differs = Vec::new();
    for (about, recorded) in &seen.facts {
        let is = ours.get(about).map_or(NOTHING, String::as_str);
        if observe::same(about, recorded, is) {
            equal += 1;
        } else {
            let place = seen.places.get(about).cloned();
            let (about, recorded, ours) = (about.clone(), recorded.clone(), is.to_owned());
            differs.push(Differs { about, recorded, ours, place });
        }
    }
    for (about, is) in ours {
        if !seen.facts.contains_key(about) && must_be_seen(about, &seen.whole) {
            let (about, recorded, ours) = (about.clone(), NOTHING.to_owned(), is.clone());
            differs.push(Differs { about, recorded, ours, place: None });
        }
    }
    (equal, differs)
}

/// Returns whether a state value of the simulated cluster must also appear in the recording of the real cluster.
///
/// This is the case if the recording has a complete list of such values, for example all replica logs of a topic.
fn must_be_seen(about: &About, whole: &[Whole]) -> bool {
    let all = |kind| whole.contains(&Whole::All(kind));
    match about {
        About::Agreed(_) => all(Kind::Agreed),
        About::Appended(_) => all(Kind::Appended),
        About::Metadata(_) if all(Kind::Metadata) => true,
        About::Log(..) if all(Kind::Logs) => true,
        About::State(of) => whole.contains(&Whole::States(of.topic)),
        About::Metadata(of) => whole.contains(&Whole::Metadata(of.topic)),
        About::Log(of, _) => whole.contains(&Whole::Logs(of.topic)),
        _ => false,
    }
}
