//! Which kinds of faults a seed has. A restart ends most hangs, so only some seeds kill instances.

/// The number of consecutive seeds after which the themes repeat. It is the default number of seeds.
const ROUND: u64 = 10;

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Theme {
    /// Instances are killed, stopped, paused and added while they work.
    Crashes,
    /// The requests of a running instance fail, are lost or are slow.
    Errors,
    /// An instance starts, and the requests with which it takes up its work are disturbed.
    Starts,
    /// Brokers fail, and leaders move.
    Cluster,
}

const THEMES: [Theme; ROUND as usize] = {
    use Theme::{Cluster, Crashes, Errors, Starts};
    [Crashes, Errors, Starts, Cluster, Errors, Starts, Crashes, Cluster, Errors, Cluster]
};

/// The part of the table that one seed begins with. It depends on nothing but the seed.
#[derive(Copy, Clone, Debug)]
pub(super) struct Share {
    pub theme: Theme,
    /// The number of seeds with this theme in each round, and the position of this seed among them.
    pub count: usize,
    pub position: usize,
    pub round: u64,
}

impl Share {
    pub fn of(seed: u64) -> Share {
        let place = (seed % ROUND) as usize;
        let theme = THEMES[place];
        let count_in = |themes: &[Theme]| themes.iter().filter(|other| **other == theme).count();
        Share { theme, count: count_in(&THEMES), position: count_in(&THEMES[..place]), round: seed / ROUND }
    }

    /// Returns whether the coordinators wait for the real timeouts of an instance that has ended. A group then waits
    /// for up to 45 s, in which further faults would find no traffic.
    pub fn has_real_timeouts(self) -> bool {
        self.theme == Theme::Cluster
    }

    /// Returns whether the seed ends with an outage. The other seeds of its theme end without one of their brokers.
    pub fn ends_with_outage(self) -> bool {
        self.theme == Theme::Cluster && self.position + 1 == self.count
    }
}
