//! The times in which a service could work: the cluster and its servers could serve it, and no fault was active.

use kafka::time::{Micros, Time};

#[derive(Clone, Default, Debug)]
pub(crate) struct Calm {
    /// The beginning and the end of each time in which the service was hindered. The last may end at [`Time::NEVER`].
    hindered: Vec<(Time, Time)>,
}

impl Calm {
    /// Notes whether the service is hindered from `now` on.
    pub fn set_hindered(&mut self, is_hindered: bool, now: Time) {
        let current = self.hindered.last_mut().filter(|(_, until)| *until == Time::NEVER);
        match current {
            Some((_, until)) if !is_hindered => *until = now,
            None if is_hindered => self.hindered.push((now, Time::NEVER)),
            _ => {}
        }
    }

    /// Returns the beginning of each time in which the service was hindered.
    pub fn hindrances(&self) -> impl Iterator<Item = Time> {
        self.hindered.iter().map(|(began, _)| *began)
    }

    /// Returns for how long the service was hindered between two moments, together with the whole of a hindrance that
    /// has lasted until the first.
    pub fn hindered_up_to(&self, from: Time, until: Time) -> Micros {
        // A wait is noticed at the first inspection after the hindrance.
        const INSPECTION: Micros = Micros(1_000_000);
        let preceding =
            self.hindered.iter().find(|(began, ended)| *began <= from && from - INSPECTION <= *ended);
        let from = preceding.map_or(from, |(began, _)| *began);
        Micros(until.max(from).since(from).0 - self.between(from, until).0)
    }

    /// Returns for how long the service could work between two moments.
    pub fn between(&self, from: Time, until: Time) -> Micros {
        let mut calm = until.max(from).since(from);
        let first = self.hindered.partition_point(|(_, ended)| *ended <= from);
        for (began, ended) in self.hindered[first..].iter().take_while(|(began, _)| *began < until) {
            let overlap_begins = from.max(*began);
            let overlap = until.min(*ended).max(overlap_begins).since(overlap_begins);
            calm = Micros(calm.0 - overlap.0);
        }
        calm
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_outside_the_faults_counts() {
        let mut calm = Calm::default();
        for (is_hindered, at) in [(true, 10), (true, 15), (false, 20), (false, 25), (true, 30)] {
            calm.set_hindered(is_hindered, Time(at));
        }
        for (from, until, expected) in [(0, 10, 10), (5, 25, 10), (12, 18, 0), (0, 100, 20), (40, 35, 0)] {
            assert_eq!(calm.between(Time(from), Time(until)), Micros(expected), "{from} to {until}");
        }
    }
}
