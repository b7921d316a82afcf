//! A recording, held against what the simulated cluster does.
//!
//! 1. Each step is played plainly first. If what it shows differs, the races that are open in it are decided otherwise,
//!    one way after another, until all is equal; if none helps, an earlier step may have gone another way that looked
//!    the same.
//! 2. What decides a step may have happened in an earlier one, without a trace there. So once no race has helped a step, it is
//!    only played plainly, each time that an earlier step went another way; the second half of the search leaves nothing out.
//! 3. The search has a budget of steps and a budget of work. If either is spent, the difference told is that of the
//!    deepest step reached, played in the way that comes closest. Work is counted in events and looks, so it is the
//!    same on any machine.

use super::facts::{About, Facts, NOTHING};
use super::file::{Recording, Step};
use super::play::{LOOK, Player};
use super::play_transactions::first_controllers;
use super::race::{self, Race};
use super::then::{Kind, Seen, Whole};
use super::{answers, look, missing};
use crate::scenario::look::Look;
use crate::scenario::problem::Problem;
use crate::scenario::source::Path;
use crate::trace::recorder::Recorder;
use crate::world::World;
use kafka::ids::TopicPartition;
use std::cmp::Ordering;
use std::collections::BTreeSet;

/// Steps that may be played for one recording.
pub const BUDGET: u32 = 1500;
/// The same where the cluster has controllers: there are more processes, and less is left to chance.
pub const BUDGET_OF_QUORUM: u32 = 300;
/// The work that the search may do for one recording: events, plus facts collected while the cluster settles. This much
/// takes a few seconds.
const WORK: u64 = 3_000_000;

/// What a comparison came to.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// Facts that were compared and are equal.
    pub equal: usize,
    /// What was forced: step (from 1) and how.
    pub forced: Vec<(usize, String)>,
    /// Where it differs, if it does.
    pub difference: Option<Difference>,
    /// A part that the simulated cluster does not have: then nothing was played.
    pub needs: Option<String>,
}

/// A step in which ours and the recording differ.
#[derive(Clone, Debug)]
pub struct Difference {
    /// Which step, from 1; one more than there are for the end.
    pub step: usize,
    /// The recording's words for it.
    pub words: String,
    /// Where it stands: `file:line`.
    pub place: String,
    /// Each fact that differs: what about, the recording's side, ours, where it stands.
    pub facts: Vec<(String, String, String, String)>,
}

/// Plays a recording and compares.
pub fn compare(recording: &Recording) -> Comparison {
    let budget = if recording.controllers.is_empty() { BUDGET } else { BUDGET_OF_QUORUM };
    compare_within(recording, budget)
}

/// The same, with so many steps to play at most.
///
/// # Panics
/// If it may play none.
pub fn compare_within(recording: &Recording, budget: u32) -> Comparison {
    assert!(budget > 0, "nothing is compared without playing");
    let needs = missing::part(recording).map(str::to_owned);
    if needs.is_some() {
        return Comparison { equal: 0, forced: Vec::new(), difference: None, needs };
    }
    crate::kernel::host::host(0, || {
        let firsts = first_controllers(recording);
        let budget = budget.div_ceil(firsts.len() as u32);
        let work = WORK / firsts.len() as u64;
        let mut deepest = None;
        for first in &firsts {
            let half = budget.div_ceil(2);
            let mut search =
                Search { recording, budget: half, work: work / 2, deepest, in_vain: Some(BTreeSet::new()) };
            let player = Player::new(recording, *first);
            let found = search.all_steps(&player).or_else(|| {
                (search.budget, search.in_vain) = (search.budget + budget / 2, None);
                search.work += work / 2;
                search.all_steps(&player)
            });
            if let Some((equal, mut forced)) = found {
                if *first != firsts[0] {
                    forced.push((1, format!("broker-{first} is the controller when it begins")));
                }
                forced.reverse();
                return Comparison { equal, forced, difference: None, needs: None };
            }
            deepest = search.deepest;
        }
        let ((equal, forced), difference) = deepest.expect("what fails has a first difference");
        Comparison { equal, forced, difference: Some(difference), needs: None }
    })
}

/// What ours shows after a step.
pub struct Shown {
    /// The recording's words for the step.
    pub words: String,
    /// What callers were told, and what the cluster shows.
    pub facts: Facts,
}

/// Plays a recording plainly, whatever it shows.
pub fn show(recording: &Recording) -> Vec<Shown> {
    crate::kernel::host::host(0, || {
        let mut player = Player::new(recording, first_controllers(recording)[0]);
        let mut all = Vec::new();
        for step in &recording.steps {
            let mut facts = player.step(step, &Race::default());
            facts.extend(player.facts());
            all.push(Shown { words: step.words.clone(), facts });
        }
        if recording.last.is_some() {
            let race = race::of_the_end(&player.running()).swap_remove(0);
            player.stop(&race);
            all.push(Shown { words: "all brokers are stopped".to_owned(), facts: player.facts() });
        }
        all
    })
}

/// A recording that was played plainly, with its story.
pub struct Played {
    /// The world at the end. It has kept its moments.
    pub world: World,
}

/// Plays a recording plainly, tells its story and keeps every moment of it.
///
/// # Errors
/// If the cluster needs a part that the simulated one does not have.
pub fn play_kept(recording: &Recording) -> Result<Played, Problem> {
    if let Some(part) = missing::part(recording) {
        return Err(Problem::new(format!("{} cannot be played: it needs {part}", recording.source.name)));
    }
    Ok(crate::kernel::host::host(0, || {
        let mut player = Player::new(recording, first_controllers(recording)[0]);
        player.world.recorder = Recorder::new(true);
        player.world.keep_moments();
        player.world.recorder.begin(Look(&player.world).controller().0);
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

struct Search<'a> {
    recording: &'a Recording,
    budget: u32,
    /// The work that is left for races.
    work: u64,
    /// Of the deepest step that failed: what was equal before it, what was forced, what differs.
    deepest: Option<(Found, Difference)>,
    /// Steps that no race has helped: they are only played plainly. `None`: nothing is left out.
    in_vain: Option<BTreeSet<usize>>,
}

/// Facts that were equal, and what was forced, last step first.
type Found = (usize, Vec<(usize, String)>);

impl<'a> Search<'a> {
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
            (Some(step), _) => race::of_step(step, self.recording),
            (None, Some(_)) => race::of_the_end(&player.running()),
            (None, None) => return Some((before, Vec::new())),
        };
        if self.in_vain.as_ref().is_some_and(|in_vain| in_vain.contains(&index)) {
            races.truncate(1);
        }
        let mut was_equal = false;
        for race in races {
            // The first attempt at each step is free, so that the length of a recording does not use up the budget.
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
                (None, None) => unreachable!("then there is nothing to play"),
            };
            let looks = player.world.now().since(began).0 / LOOK.0;
            let work = player.world.events() - events + looks * (equal + differs.len()) as u64;
            self.work = self.work.saturating_sub(if is_new { 0 } else { work });
            let mut words: Vec<String> = race.in_words().into_iter().collect();
            let late = |one: &Differs| player.checkpoints.explain(&player, &one.about, &one.recorded);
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
        if let Some(in_vain) = self.in_vain.as_mut().filter(|_| !was_equal) {
            in_vain.insert(index);
        }
        None
    }

    /// Keeps the difference of the deepest step, played in the way that comes closest.
    fn note(&mut self, index: usize, equal: usize, trail: &[(usize, String)], differs: Vec<Differs>) {
        let is_worse = |deepest: &Difference| match deepest.step.cmp(&(index + 1)) {
            Ordering::Equal => deepest.facts.len() <= differs.len(),
            other => other == Ordering::Greater,
        };
        if self.deepest.as_ref().is_some_and(|(_, deepest)| is_worse(deepest)) {
            return;
        }
        let (words, path) = match self.recording.steps.get(index) {
            Some(step) => (step.words.clone(), step.path.clone()),
            None => ("all brokers are stopped".to_owned(), Path::default().key("final")),
        };
        let place = self.recording.place(&path);
        let facts = differs
            .into_iter()
            .map(|one| {
                let at = one.place.map_or(place.clone(), |path| self.recording.place(&path));
                (one.about.to_string(), one.recorded, one.ours, at)
            })
            .collect();
        let difference = Difference { step: index + 1, words, place, facts };
        self.deepest = Some(((equal, trail.to_vec()), difference));
    }
}

/// One fact that differs.
struct Differs {
    about: About,
    recorded: String,
    ours: String,
    place: Option<Path>,
}

/// Plays a step: how many facts are equal, and those that differ.
fn played(player: &mut Player<'_>, step: &Step, race: &Race) -> (usize, Vec<Differs>) {
    let told = player.step(step, race);
    let mut differs = Vec::new();
    let mut equal = 0;
    for (index, done) in step.operations.iter().enumerate() {
        let about = About::Told(index);
        let Some(recorded) = &done.told else { continue };
        let ours = told.get(&about).map_or(NOTHING, String::as_str);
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

/// How many facts are equal, and those that differ.
fn difference(seen: &Seen, ours: &Facts) -> (usize, Vec<Differs>) {
    let mut equal = 0;
    let mut differs = Vec::new();
    for (about, recorded) in &seen.facts {
        let is = ours.get(about).map_or(NOTHING, String::as_str);
        if look::same(about, recorded, is) {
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

/// Whether a recording that lists so much would have listed this.
fn must_be_seen(about: &About, whole: &[Whole]) -> bool {
    let topic = |of: &TopicPartition| of.topic;
    let all = |kind| whole.contains(&Whole::All(kind));
    match about {
        About::Agreed(_) => all(Kind::Agreed),
        About::Appended(_) => all(Kind::Appended),
        About::Metadata(_) if all(Kind::Metadata) => true,
        About::Log(..) if all(Kind::Logs) => true,
        About::State(of) => whole.contains(&Whole::States(topic(of))),
        About::Metadata(of) => whole.contains(&Whole::Metadata(topic(of))),
        About::Log(of, _) => whole.contains(&Whole::Logs(topic(of))),
        _ => false,
    }
}
