//! Which kinds of faults a seed has. A restart ends most hangs, so only some seeds kill instances.

use super::favourites::Favourites;

/// The number of consecutive seeds after which the themes repeat. It is the default number of seeds.
pub(super) const ROUND: u64 = 10;

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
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
        let (seed, _) = Favourites::split(seed);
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

    /// Returns whether every third episode combines two themes. After the first round, the small tables of the faults
    /// of processes have been tried, so all their seeds do that.
    pub fn combines(self) -> bool {
        match self.theme {
            Theme::Crashes => self.round > 0 || self.position > 0,
            Theme::Starts => self.round > 0,
            Theme::Errors | Theme::Cluster => false,
        }
    }

    /// Returns whether the episode with this number interrupts a recovery. The seeds that kill instances have none,
    /// because a restart would hide a hang.
    pub fn interrupts_in(self, episode: u32) -> bool {
        match self.theme {
            Theme::Starts => episode % 2 == 1,
            Theme::Cluster => episode % 3 == 2,
            Theme::Errors => !self.throttles() && episode % 6 == 2,
            Theme::Crashes => false,
        }
    }

    /// Returns whether the seed ends with two faults that must come last. One of the default seeds does.
    pub fn ends_with_pair(self) -> bool {
        self.theme == Theme::Starts && (self.round > 0 || self.position > 0)
    }

    /// Returns whether the seed throttles the clients.
    pub fn throttles(self) -> bool {
        self.theme == Theme::Errors && self.position + 1 == self.count
    }

    /// Returns whether the seed ends with an outage. The other seeds of its theme end without one of their brokers.
    pub fn ends_with_outage(self) -> bool {
        self.theme == Theme::Cluster && self.position + 1 == self.count
    }
}
