//! Futexes, which the supervisor implements itself.

use super::call::Futex;
use super::outcome::{Failed, Handled, Outcome, error};
use crate::linux::memory::SMALLEST_PAGE;
use crate::linux::raw::Address;
use crate::linux::tracee::Tracee;
use crate::state::caveat::Caveat;
use crate::state::clocks::{Clock, Timeout, Unit};
use crate::state::{FutexWait, Next, Thread, Wait};
use crate::{NEVER, Supervisor, Time};
use libc::{FUTEX_OWNER_DIED, FUTEX_TID_MASK, FUTEX_WAITERS};
use nix::errno::Errno;

/// The bits of a wait that every wake-up ends, and of a wake-up that ends every wait.
const ALL_BITS: u32 = u32::MAX;

impl Futex {
    fn is_private(self) -> bool {
        self.operation & libc::FUTEX_PRIVATE_FLAG != 0
    }

    /// Returns the clock of an absolute timeout.
    fn clock(self) -> Clock {
        if self.operation & libc::FUTEX_CLOCK_REALTIME != 0 { Clock::Wall } else { Clock::Monotonic }
    }

    fn timeout(self) -> Address {
        Address(self.timeout_or_count)
    }
}

fn futex_of(thread: &Thread) -> Option<&FutexWait> {
    if let Next::Wait(Wait::Futex(futex)) = &thread.next { Some(futex) } else { None }
}

/// Returns the file and the position in it behind an address, if processes can share its memory.
fn shared_location(tracee: Tracee, address: Address) -> Option<(String, u64)> {
    let mapping = tracee.mappings().into_iter().find(|mapping| mapping.addresses.contains(&address.0))?;
    mapping
        .rights
        .ends_with('s')
        .then_some((mapping.file, mapping.offset + address.0 - mapping.addresses.start))
}

fn outcome_of_wake(count: usize) -> Handled {
    Ok(if count == 0 {
        Outcome::Unchanged(Next::Return(0))
    } else {
        Outcome::Woke(Next::Return(count as i64))
    })
}

impl Supervisor {
    pub(super) fn futex(&mut self, thread: &mut Thread, futex: Futex) -> Handled {
        let tracee = thread.tracee;
        match futex.operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT => {
                let until = Timeout::At(futex.timeout(), Unit::Timespec).deadline(tracee, self.now)?;
                self.await_futex(thread, futex, Some(ALL_BITS), until)
            }
            libc::FUTEX_WAIT_BITSET => {
                let until = self.absolute_deadline(thread, futex.timeout(), &futex.clock())?;
                self.await_futex(thread, futex, Some(futex.third), until)
            }
            libc::FUTEX_WAKE => outcome_of_wake(self.wake_futex(thread, futex, futex.value.max(1), ALL_BITS)),
            libc::FUTEX_WAKE_BITSET => {
                outcome_of_wake(self.wake_futex(thread, futex, futex.value.max(1), futex.third))
            }
            libc::FUTEX_CMP_REQUEUE if tracee.int(futex.address)? != futex.third => {
                Err(Failed::Call(Errno::EAGAIN))
            }
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => outcome_of_wake(self.requeue(thread, futex)),
            libc::FUTEX_LOCK_PI => {
                let until = self.absolute_deadline(thread, futex.timeout(), &Clock::Wall)?;
                self.lock(thread, futex, until)
            }
            libc::FUTEX_LOCK_PI2 => {
                let until = self.absolute_deadline(thread, futex.timeout(), &futex.clock())?;
                self.lock(thread, futex, until)
            }
            libc::FUTEX_TRYLOCK_PI if tracee.int(futex.address)? & FUTEX_TID_MASK != 0 => {
                Err(Failed::Call(Errno::EAGAIN))
            }
            libc::FUTEX_TRYLOCK_PI => self.lock(thread, futex, NEVER),
            libc::FUTEX_UNLOCK_PI => self.unlock(thread, futex),
            other => {
                let call = format!("`futex` for the operation {other}");
                self.caveats.insert(Caveat::Refused { call, error: "ENOSYS".to_owned() });
                Err(Failed::Call(Errno::ENOSYS))
            }
        }
    }

    /// Returns when `clock` has the reading of the `timespec` at `address`, which is null for no timeout.
    pub(super) fn absolute_deadline(
        &self,
        thread: &Thread,
        address: Address,
        clock: &Clock,
    ) -> Result<Time, Errno> {
        if address.is_null() {
            return Ok(NEVER);
        }
        Ok(self.time_of(Unit::Timespec.read(thread.tracee, address)?, clock))
    }

    fn await_futex(&self, thread: &mut Thread, futex: Futex, bits: Option<u32>, until: Time) -> Handled {
        thread.call.deadline = Some(until);
        if thread.tracee.int(futex.address)? != futex.value {
            return Ok(Outcome::Idle(error(Errno::EAGAIN)));
        }
        if until <= self.now {
            return Ok(Outcome::Idle(error(Errno::ETIMEDOUT)));
        }
        let Futex { address, value, .. } = futex;
        let wait = FutexWait { address, is_private: futex.is_private(), value, bits, since: self.now };
        Ok(Outcome::Wait(Wait::Futex(wait), until))
    }

    /// Returns the positions of the threads that wait for a futex of `thread`, the earliest first.
    fn waiters(&self, thread: &Thread, futex: Futex) -> Vec<usize> {
        let own = std::cell::LazyCell::new(|| shared_location(thread.tracee, futex.address));
        let mut found = Vec::new();
        for (position, other) in self.threads.iter().enumerate() {
            let Some(wait) = futex_of(other) else { continue };
            let is_same_address = other.process == thread.process && wait.address == futex.address;
            // Reading the mappings is slow, and a shared page keeps its offsets at every address.
            let may_be_shared = !futex.is_private()
                && !wait.is_private
                && wait.address.0 % SMALLEST_PAGE == futex.address.0 % SMALLEST_PAGE;
            if is_same_address
                || may_be_shared && own.is_some() && *own == shared_location(other.tracee, wait.address)
            {
                found.push((wait.since, position));
            }
        }
        found.sort_unstable();
        found.into_iter().map(|(_, position)| position).collect()
    }

    /// Wakes at most `most` threads that wait for any of `bits`. Returns their number.
    fn wake_futex(&mut self, thread: &Thread, futex: Futex, most: u32, bits: u32) -> usize {
        let mut woken = 0;
        for position in self.waiters(thread, futex) {
            let waiter = &mut self.threads[position];
            let is_meant = futex_of(waiter).and_then(|wait| wait.bits).is_some_and(|own| own & bits != 0);
            if is_meant && woken < most as usize {
                if waiter.compiles() {
                    waiter.delay = 0;
                    self.scheduler.has_woken_compiler = true;
                }
                waiter.wake(Next::Return(0), self.now);
                woken += 1;
            }
        }
        woken
    }

    /// Wakes some waiters, and lets others wait for the second futex. Returns the number of both.
    fn requeue(&mut self, thread: &Thread, futex: Futex) -> usize {
        let mut count = self.wake_futex(thread, futex, futex.value, ALL_BITS);
        for position in self.waiters(thread, futex).into_iter().take(futex.timeout_or_count as u32 as usize) {
            if let Next::Wait(Wait::Futex(wait)) = &mut self.threads[position].next {
                wait.address = futex.second;
                count += 1;
            }
        }
        count
    }

    /// Takes a lock with priority inheritance, whose value is the id of its owner.
    fn lock(&mut self, thread: &mut Thread, futex: Futex, until: Time) -> Handled {
        let value = thread.tracee.int(futex.address)?;
        let own_id = thread.own_id as u32;
        match value & FUTEX_TID_MASK {
            0 => {
                thread.tracee.put_int(futex.address, value & (FUTEX_WAITERS | FUTEX_OWNER_DIED) | own_id)?;
                Ok(Outcome::Done(Next::Return(0)))
            }
            owner if owner == own_id => Err(Failed::Call(Errno::EDEADLK)),
            _ => {
                thread.tracee.put_int(futex.address, value | FUTEX_WAITERS)?;
                self.await_futex(thread, Futex { value: value | FUTEX_WAITERS, ..futex }, None, until)
            }
        }
    }

    fn unlock(&mut self, thread: &Thread, futex: Futex) -> Handled {
        if thread.tracee.int(futex.address)? & FUTEX_TID_MASK != thread.own_id as u32 {
            return Err(Failed::Call(Errno::EPERM));
        }
        let Some(&position) = self.waiters(thread, futex).first() else {
            thread.tracee.put_int(futex.address, 0)?;
            return Ok(Outcome::Done(Next::Return(0)));
        };
        let value = self.threads[position].own_id as u32 | FUTEX_WAITERS;
        thread.tracee.put_int(futex.address, value)?;
        self.threads[position].wake(Next::Return(0), self.now);
        // The remaining waiters must be woken if the new owner ends.
        for position in self.waiters(thread, futex) {
            if let Next::Wait(Wait::Futex(wait)) = &mut self.threads[position].next {
                wait.value = value;
            }
        }
        Ok(Outcome::Done(Next::Return(0)))
    }

    /// Wakes the threads that wait for one of the threads `ended`, to join it or to get its robust mutex. The kernel
    /// has changed their futexes, but its wake-up does not reach them.
    pub(crate) fn wake_heirs(&mut self, ended: &[i32]) {
        for thread in &mut self.threads {
            let Some(wait) = futex_of(thread) else { continue };
            let owner = (wait.value & FUTEX_TID_MASK) as i32;
            let is_of_owner = ended.contains(&owner);
            if !is_of_owner && wait.is_private {
                continue;
            }
            // The word that the kernel clears at the end of a thread need not have had its id.
            let value = thread.tracee.int(wait.address);
            if value == Ok(wait.value) || !is_of_owner && value != Ok(0) {
                continue;
            }
            if wait.is_lock() {
                thread.retry(self.now);
            } else {
                thread.wake(Next::Return(0), self.now);
            }
        }
    }
}
