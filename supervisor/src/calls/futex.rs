//! Futexes, which the supervisor implements itself.

use super::{Failed, Handled, Outcome, error};
use crate::caveat::Caveat;
use crate::state::{Next, Thread, Wait};
use crate::timers::{Unit, after};
use crate::tracee::Tracee;
use crate::{NEVER, Supervisor, Time, arch};
use libc::{FUTEX_OWNER_DIED, FUTEX_TID_MASK, FUTEX_WAITERS};
use nix::errno::Errno;

/// A thread's wait for a futex.
pub struct FutexWait {
    address: u64,
    is_private: bool,
    /// The value that the futex had.
    value: u32,
    /// The wake-ups that concern the thread. `None` if it waits for a lock with priority inheritance.
    bits: Option<u32>,
    /// When the wait began. Every call takes time, so no two waits have the same.
    since: Time,
}

impl FutexWait {
    pub fn is_lock(&self) -> bool {
        self.bits.is_none()
    }
}

fn futex_of(thread: &Thread) -> Option<&FutexWait> {
    if let Next::Wait(Wait::Futex(futex)) = &thread.next { Some(futex) } else { None }
}

/// Returns the device, inode and offset behind an address, if processes can share its memory.
fn shared_location(tracee: Tracee, address: u64) -> Option<(String, u64)> {
    tracee.procfs("maps").lines().find_map(|line| {
        let [range, rights, offset, device, inode] = *line.split(' ').take(5).collect::<Vec<_>>() else {
            return None;
        };
        let hexadecimal = |text| u64::from_str_radix(text, 16).ok();
        let (start, end) =
            range.split_once('-').and_then(|(start, end)| hexadecimal(start).zip(hexadecimal(end)))?;
        let is_it = (start..end).contains(&address) && rights.ends_with('s');
        is_it.then(|| Some((format!("{device} {inode}"), hexadecimal(offset)? + address - start)))?
    })
}

impl Supervisor {
    pub(super) fn futex(&mut self, thread: &mut Thread) -> Handled {
        let (tracee, [address, operation, value, timeout, second, third]) =
            (thread.tracee, thread.registers.arguments());
        let (operation, value, third) = (operation as i32, value as u32, third as u32);
        let (is_private, is_wall) =
            (operation & libc::FUTEX_PRIVATE_FLAG != 0, operation & libc::FUTEX_CLOCK_REALTIME != 0);
        let nanos = || (timeout != 0).then(|| Unit::Timespec.read(tracee, timeout)).transpose();
        let absolute = |is_wall| Ok::<_, Errno>(nanos()?.map_or(NEVER, |nanos| self.time_of(nanos, is_wall)));
        let wait = |value, bits| FutexWait { address, is_private, value, bits, since: self.now };
        let woken = |count: usize| match count {
            0 => Ok(Outcome::Unchanged(Next::Return(0))),
            _ => Ok(Outcome::Woke(Next::Return(count as i64))),
        };
        match operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT => self.await_futex(
                thread,
                wait(value, Some(!0)),
                nanos()?.map_or(NEVER, |nanos| after(self.now, nanos)),
            ),
            libc::FUTEX_WAIT_BITSET => self.await_futex(thread, wait(value, Some(third)), absolute(is_wall)?),
            libc::FUTEX_WAKE => woken(self.wake_futex(thread, (address, is_private), value, !0)),
            libc::FUTEX_WAKE_BITSET => woken(self.wake_futex(thread, (address, is_private), value, third)),
            libc::FUTEX_CMP_REQUEUE if tracee.int(address)? != third => Err(Failed::Call(Errno::EAGAIN)),
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                let count =
                    if value == 0 { 0 } else { self.wake_futex(thread, (address, is_private), value, !0) };
                let moved: Vec<usize> = self
                    .waiters(thread, (address, is_private))
                    .into_iter()
                    .take(timeout as u32 as usize)
                    .collect();
                for index in &moved {
                    if let Next::Wait(Wait::Futex(futex)) = &mut self.threads[*index].next {
                        futex.address = second;
                    }
                }
                woken(count + moved.len())
            }
            libc::FUTEX_LOCK_PI => self.lock(thread, wait(0, None), absolute(true)?),
            libc::FUTEX_LOCK_PI2 => self.lock(thread, wait(0, None), absolute(is_wall)?),
            libc::FUTEX_TRYLOCK_PI if tracee.int(address)? & FUTEX_TID_MASK != 0 => {
                Err(Failed::Call(Errno::EAGAIN))
            }
            libc::FUTEX_TRYLOCK_PI => self.lock(thread, wait(0, None), NEVER),
            libc::FUTEX_UNLOCK_PI => self.unlock(thread, (address, is_private)),
            other => {
                self.caveats.insert(Caveat::Refused(format!("`futex` with the operation {other}")));
                Err(Failed::Call(Errno::ENOSYS))
            }
        }
    }

    fn await_futex(&self, thread: &mut Thread, wait: FutexWait, until: Time) -> Handled {
        thread.deadline = Some(until);
        match thread.tracee.int(wait.address)? == wait.value {
            false => Ok(Outcome::Idle(error(Errno::EAGAIN))),
            true if until <= self.now => Ok(Outcome::Idle(error(Errno::ETIMEDOUT))),
            true => Ok(Outcome::Wait(Wait::Futex(wait), until)),
        }
    }

    /// Returns the positions of the threads that wait for the futex at `address` of `thread`, the earliest first.
    fn waiters(&self, thread: &Thread, (address, is_private): (u64, bool)) -> Vec<usize> {
        let own = std::cell::LazyCell::new(|| shared_location(thread.tracee, address));
        let waits_for_it = |other: &Thread, futex: &FutexWait| {
            let may_be_shared =
                !is_private && !futex.is_private && futex.address % arch::PAGE == address % arch::PAGE;
            other.process == thread.process && futex.address == address
                || may_be_shared && own.is_some() && *own == shared_location(other.tracee, futex.address)
        };
        let all = self.threads.iter().enumerate();
        let mut found: Vec<usize> = all
            .filter(|(_, it)| futex_of(it).is_some_and(|futex| waits_for_it(it, futex)))
            .map(|(index, _)| index)
            .collect();
        found.sort_by_key(|index| futex_of(&self.threads[*index]).map(|futex| futex.since));
        found
    }

    fn wake_futex(&mut self, thread: &Thread, futex: (u64, bool), most: u32, bits: u32) -> usize {
        let mut all = self.waiters(thread, futex);
        all.retain(|index| {
            futex_of(&self.threads[*index]).and_then(|futex| futex.bits).is_some_and(|own| own & bits != 0)
        });
        all.truncate(most.max(1) as usize);
        all.iter().for_each(|index| self.threads[*index].wake(Some(Next::Return(0)), self.now));
        all.len()
    }

    /// Takes a lock with priority inheritance, whose value is the id of its owner.
    fn lock(&mut self, thread: &mut Thread, wait: FutexWait, until: Time) -> Handled {
        let (tracee, value) = (thread.tracee, thread.tracee.int(wait.address)?);
        match value & FUTEX_TID_MASK {
            0 => {
                tracee.put_int(
                    wait.address,
                    value & (FUTEX_WAITERS | FUTEX_OWNER_DIED) | thread.own_id as u32,
                )?;
                Ok(Outcome::Done(Next::Return(0)))
            }
            owner if owner == thread.own_id as u32 => Err(Failed::Call(Errno::EDEADLK)),
            _ => {
                tracee.put_int(wait.address, value | FUTEX_WAITERS)?;
                self.await_futex(thread, FutexWait { value: value | FUTEX_WAITERS, ..wait }, until)
            }
        }
    }

    fn unlock(&mut self, thread: &Thread, futex: (u64, bool)) -> Handled {
        if thread.tracee.int(futex.0)? & FUTEX_TID_MASK != thread.own_id as u32 {
            return Ok(Outcome::Idle(error(Errno::EPERM)));
        }
        let heir = self.waiters(thread, futex).first().map(|index| &mut self.threads[*index]);
        thread.tracee.put_int(futex.0, heir.as_ref().map_or(0, |heir| heir.own_id as u32 | FUTEX_WAITERS))?;
        heir.into_iter().for_each(|heir| heir.wake(Some(Next::Return(0)), self.now));
        Ok(Outcome::Done(Next::Return(0)))
    }

    /// Wakes the threads that wait for one of the threads `ended`, to join it or to get its robust mutex. The kernel
    /// has changed their futexes, but its wake-up does not reach them.
    pub(crate) fn wake_heirs(&mut self, ended: &[i32]) {
        for thread in &mut self.threads {
            let Some(futex) =
                futex_of(thread).filter(|futex| ended.contains(&((futex.value & FUTEX_TID_MASK) as i32)))
            else {
                continue;
            };
            if thread.tracee.int(futex.address) != Ok(futex.value) {
                let next = (!futex.is_lock()).then_some(Next::Return(0));
                thread.wake(next, self.now);
            }
        }
    }
}
