//! The clocks that programs see, and the forms in which they pass times.

use crate::ContainerId;
use crate::linux::clock_page::{MONOTONIC_CLOCKS, WALL_CLOCKS};
use crate::linux::raw::Address;
use crate::linux::tracee::Tracee;
use crate::state::{CpuTime, Thread};
use crate::{NEVER, Supervisor, Time};
use nix::errno::Errno;
use std::collections::BTreeMap;

pub const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The reading of the monotonic clocks at time 0, in nanoseconds.
const UPTIME: u64 = 1000 * NANOS_PER_SECOND;

/// A timeout of this many nanoseconds, about a century, counts as none.
const FOREVER: u64 = 3_000_000_000 * NANOS_PER_SECOND;

#[derive(Clone)]
pub enum Clock {
    Monotonic,
    Wall,
    /// The CPU time of a thread or a process.
    Cpu(CpuTime),
}

/// Returns the reading of the monotonic clocks, in nanoseconds.
pub fn monotonic(now: Time) -> u64 {
    UPTIME + now * 1000
}

/// Returns the time at which a timeout of `nanos` ends that begins at `now`. It is `now` only for a timeout of 0.
pub fn after(now: Time, nanos: u64) -> Time {
    match nanos {
        0 => now,
        FOREVER.. => NEVER,
        // The program's clock may be up to a microsecond ahead of `now`.
        _ => now + 1 + nanos.div_ceil(1000),
    }
}

/// A struct with seconds and their fraction.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Unit {
    Timespec,
    Timeval,
}

impl Unit {
    /// The size of both structs.
    pub const SIZE: usize = 16;

    fn nanos_per_fraction(self) -> u64 {
        match self {
            Unit::Timespec => 1,
            Unit::Timeval => 1000,
        }
    }

    /// Reads a time value as nanoseconds.
    pub fn read(self, tracee: Tracee, address: Address) -> Result<u64, Errno> {
        let [seconds, fraction] = tracee.words(address)?;
        let nanos = fraction.saturating_mul(self.nanos_per_fraction());
        if (seconds as i64) < 0 || nanos >= NANOS_PER_SECOND {
            return Err(Errno::EINVAL);
        }
        Ok(seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(nanos))
    }

    pub fn words(self, nanos: u64) -> [u64; 2] {
        [nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND / self.nanos_per_fraction()]
    }

    /// Writes a time value, unless `address` is null.
    pub fn write(self, tracee: Tracee, address: Address, nanos: u64) -> Result<(), Errno> {
        tracee.put_words(address, self.words(nanos))
    }
}

/// The longest time for which a call waits.
#[derive(Copy, Clone, Debug)]
pub enum Timeout {
    /// A negative number stands for no timeout.
    Millis(i32),
    /// The address of a struct, or null for no timeout.
    At(Address, Unit),
}

impl Timeout {
    /// Returns when the timeout ends if it begins `now`.
    pub fn deadline(self, tracee: Tracee, now: Time) -> Result<Time, Errno> {
        Ok(match self {
            Timeout::Millis(..0) | Timeout::At(Address::NULL, _) => NEVER,
            Timeout::Millis(millis) => after(now, millis as u64 * 1_000_000),
            Timeout::At(address, unit) => after(now, unit.read(tracee, address)?),
        })
    }
}

/// The nanoseconds by which wall clocks differ from the date of the run.
#[derive(Default)]
pub struct WallClocks {
    offsets: BTreeMap<ContainerId, i64>,
    /// The offset of the container whose thread has had the last turn.
    current: i64,
}

impl Supervisor {
    /// Sets how far the wall clock of a container is ahead. A wait that has begun keeps its length. Once any container
    /// has an offset, no program may use a POSIX timer or a timerfd on the wall clock.
    pub fn set_wall_clock_offset(&mut self, container: ContainerId, millis: i64) {
        self.wall_clocks.offsets.insert(container, millis.saturating_mul(1_000_000));
    }

    /// Makes the wall clock that of a thread whose turn begins.
    pub(crate) fn use_wall_clock_of(&mut self, thread: &Thread) {
        if !self.wall_clocks.offsets.is_empty() {
            self.wall_clocks.current = self.wall_clocks.offsets.get(&thread.container).copied().unwrap_or(0);
            thread.page.set_date(self.date_at_zero());
        }
    }

    /// Returns the clock that has this id for a thread.
    pub(crate) fn clock(&self, thread: &Thread, id: i32) -> Result<Clock, Errno> {
        match id {
            libc::CLOCK_PROCESS_CPUTIME_ID => Ok(Clock::Cpu(thread.cpu_of_process.clone())),
            libc::CLOCK_THREAD_CPUTIME_ID => Ok(Clock::Cpu(thread.cpu.clone())),
            0..32 if WALL_CLOCKS & 1 << id != 0 => Ok(Clock::Wall),
            0..32 if MONOTONIC_CLOCKS & 1 << id != 0 => Ok(Clock::Monotonic),
            0.. => Err(Errno::EINVAL),
            _ => self.cpu_time_named(thread, id).map(Clock::Cpu).ok_or(Errno::EINVAL),
        }
    }

    /// Returns the CPU time of which `clock_getcpuclockid` or `pthread_getcpuclockid` has given the id.
    fn cpu_time_named(&self, thread: &Thread, id: i32) -> Option<CpuTime> {
        // The two lowest bits say what is counted, and are both set for the clock of a device.
        if id & 3 == 3 {
            return None;
        }
        let is_of_thread = id & 4 != 0;
        let owner = !(id >> 3);
        if is_of_thread {
            let found = if owner == 0 { Some(thread) } else { self.thread_in_process(thread, owner) };
            return found.map(|found| found.cpu.clone());
        }
        let process = if owner == 0 { thread.process } else { self.process_seen_as(thread, owner)? };
        Some(self.processes[&process].cpu.clone())
    }

    /// Returns what must be added to a monotonic reading to get the date, in nanoseconds.
    pub(crate) fn date_at_zero(&self) -> u64 {
        (self.config.date * NANOS_PER_SECOND - UPTIME).saturating_add_signed(self.wall_clocks.current)
    }

    /// Returns the reading of a clock, in nanoseconds.
    pub(crate) fn reading(&self, clock: &Clock) -> u64 {
        match clock {
            Clock::Monotonic => monotonic(self.now),
            Clock::Wall => monotonic(self.now) + self.date_at_zero(),
            Clock::Cpu(time) => time.get() * 1000,
        }
    }

    /// Returns the earliest time at which a clock can have the reading `nanos`.
    pub(crate) fn time_of(&self, nanos: u64, clock: &Clock) -> Time {
        match nanos.saturating_sub(self.reading(clock)) {
            FOREVER.. => NEVER,
            left => self.now + left.div_ceil(1000),
        }
    }
}
