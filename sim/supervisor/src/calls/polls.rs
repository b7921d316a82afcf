//! `poll`, `select` and `epoll_wait`, which the supervisor makes on its copies of the descriptors.

use super::call::Call;
use super::outcome::{Failed, Handled, Outcome};
use crate::linux::raw::{Address, FdNumber, RawCall};
use crate::linux::tracee::{Gone, field};
use crate::state::clocks::Timeout;
use crate::state::descriptors::{Descriptor, poll};
use crate::state::{Next, Thread, Wait};
use crate::{NEVER, Supervisor};
use nix::errno::Errno;
use std::mem::offset_of;
use std::rc::Rc;

/// The most descriptors in one call.
const MOST_DESCRIPTORS: usize = 1 << 20;

/// What one of the three sets of `select` stands for.
struct SelectSet {
    awaited: i16,
    reported: i16,
}

const SELECT_SETS: [SelectSet; 3] = [
    SelectSet { awaited: libc::POLLIN, reported: libc::POLLIN | libc::POLLHUP | libc::POLLERR },
    SelectSet { awaited: libc::POLLOUT, reported: libc::POLLOUT | libc::POLLERR },
    SelectSet { awaited: libc::POLLPRI, reported: libc::POLLPRI },
];

/// The bytes of a `struct pollfd`.
type PollEntry = [u8; size_of::<libc::pollfd>()];

const REVENTS: usize = offset_of!(libc::pollfd, revents);

fn decoded(entry: PollEntry) -> libc::pollfd {
    let [fd @ .., events_low, events_high, _, _] = entry;
    libc::pollfd {
        fd: i32::from_ne_bytes(fd),
        events: i16::from_ne_bytes([events_low, events_high]),
        revents: 0,
    }
}

impl Supervisor {
    /// Returns the outcome of a call that has found `ready` descriptors, and otherwise begins `wait`.
    fn after_poll(&self, thread: &Thread, ready: usize, wait: Wait) -> Outcome {
        // Only using a descriptor that is ready is progress.
        if ready > 0 || thread.deadline() <= self.now {
            Outcome::Idle(Next::Return(ready as i64))
        } else {
            Outcome::Wait(wait, thread.deadline())
        }
    }

    pub(super) fn poll(
        &mut self,
        thread: &Thread,
        address: Address,
        count: usize,
        mask: Option<u64>,
    ) -> Handled {
        if count > MOST_DESCRIPTORS {
            return Err(Failed::Call(Errno::EINVAL));
        }
        let mut entries = vec![PollEntry::default(); count];
        thread.tracee.read(address, entries.as_flattened_mut())?;
        let mut polled: Vec<libc::pollfd> = entries.iter().copied().map(decoded).collect();
        let mut all = Vec::with_capacity(count);
        // The kernel ignores an entry with a negative descriptor.
        for entry in polled.iter_mut().filter(|entry| entry.fd >= 0) {
            let descriptor = self.copied_descriptor(thread, FdNumber(entry.fd))?;
            entry.fd = descriptor.fd().raw();
            all.push((descriptor, entry.events));
        }
        let ready = poll(&mut polled, 0);
        let mut has_changed = false;
        for (entry, (descriptor, _)) in polled.iter_mut().filter(|entry| entry.fd >= 0).zip(&all) {
            if entry.revents & libc::POLLHUP != 0 && self.has_pending_error(descriptor) {
                entry.revents |= libc::POLLERR | entry.events & libc::POLLIN;
            }
        }
        for (entry, polled) in entries.iter_mut().zip(&polled) {
            has_changed |= entry[REVENTS..] != polled.revents.to_ne_bytes();
            entry[REVENTS..].copy_from_slice(&polled.revents.to_ne_bytes());
        }
        if has_changed {
            thread.tracee.write(address, entries.as_flattened())?;
        }
        Ok(self.after_poll(thread, ready, Wait::Descriptors { all, on_timeout: Some(0), mask }))
    }

    pub(super) fn select(
        &mut self,
        thread: &Thread,
        count: i32,
        sets: [Address; 3],
        timeout: Timeout,
        mask_and_size: Address,
    ) -> Handled {
        let tracee = thread.tracee;
        let mask = tracee.optional_word(Address(tracee.optional_word(mask_and_size)?.unwrap_or(0)))?;
        let mut count = usize::try_from(count).map_err(|_| Errno::EINVAL)?;
        // Some programs pass their limit of open files. Linux reads the sets only up to the size of its table.
        if count > libc::FD_SETSIZE {
            let table_size = field(&tracee.procfs("status"), "FDSize").and_then(|size| size.parse().ok());
            count = count.min(table_size.unwrap_or(libc::FD_SETSIZE));
        }
        let length = count.div_ceil(64) * 8;
        // Each member has the index of its set, its number, and its descriptor.
        let mut members: Vec<(usize, usize, Rc<Descriptor>)> = Vec::new();
        for (set, address) in sets.into_iter().enumerate().filter(|(_, address)| !address.is_null()) {
            let bits = tracee.bytes(address, length)?;
            for fd in (0..count).filter(|fd| bits[fd / 8] & 1 << (fd % 8) != 0) {
                members.push((set, fd, self.copied_descriptor(thread, FdNumber(fd as i32))?));
            }
        }
        let mut polled: Vec<_> =
            members.iter().map(|(set, _, one)| one.polled(SELECT_SETS[*set].awaited)).collect();
        poll(&mut polled, 0);
        let mut results = sets.map(|_| vec![0u8; length]);
        let mut ready = 0;
        let mut all = Vec::new();
        for ((set, fd, descriptor), polled) in members.into_iter().zip(polled) {
            if polled.revents & SELECT_SETS[set].reported != 0 {
                results[set][fd / 8] |= 1 << (fd % 8);
                ready += 1;
            }
            // A hang-up that this set does not report would end every wait at once.
            if polled.revents == 0 {
                all.push((descriptor, polled.events));
            }
        }
        if ready > 0 || thread.deadline() <= self.now {
            for (address, bits) in sets.into_iter().zip(&results).filter(|(address, _)| !address.is_null()) {
                tracee.write(address, bits)?;
            }
            write_time_left(
                thread,
                timeout,
                thread.deadline().saturating_sub(self.now + 1).saturating_mul(1000),
            );
        }
        Ok(self.after_poll(thread, ready, Wait::Descriptors { all, on_timeout: None, mask }))
    }

    pub(super) fn epoll_wait(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
        address: Address,
        most: i32,
        mask: Option<u64>,
    ) -> Handled {
        const EVENT_SIZE: usize = size_of::<libc::epoll_event>();
        let descriptor = self.copied_descriptor(thread, fd)?;
        let most = most.min(MOST_DESCRIPTORS as i32);
        // Programs ask for thousands of events, so the buffer is not filled first.
        let mut events: Vec<u8> = Vec::with_capacity(most.max(0) as usize * EVENT_SIZE);
        // SAFETY: the buffer has room for `most` events, and the kernel needs no alignment.
        let ready = unsafe { libc::epoll_wait(descriptor.fd().raw(), events.as_mut_ptr().cast(), most, 0) };
        let ready = Errno::result(ready).map_err(Failed::Call)? as usize;
        // SAFETY: the kernel has written these bytes.
        unsafe { events.set_len(ready * EVENT_SIZE) };
        thread.tracee.write(address, &events)?;
        let all = vec![(descriptor, libc::POLLIN)];
        Ok(self.after_poll(thread, ready, Wait::Descriptors { all, on_timeout: Some(0), mask }))
    }

    /// Lets the kernel end a call that a pending signal interrupts, because it knows the rules for masks and restarts.
    /// It would subtract real time from a timeout in memory, so it gets a copy of that.
    pub(super) fn interrupt_in_kernel(
        &mut self,
        thread: &Thread,
        call: Call,
        nanos_left: u64,
    ) -> Result<Next, Gone> {
        let (position, timeout) = match call {
            Call::Poll { timeout: timeout @ Timeout::At(..), .. } => (2, timeout),
            Call::Select { timeout, .. } => (4, timeout),
            _ => return Ok(Next::Execute),
        };
        if thread.deadline() == NEVER || thread.tracee.put_words(thread.scratch(), [0, 0]).is_err() {
            return Ok(Next::Execute);
        }
        write_time_left(thread, timeout, nanos_left);
        let mut copy: RawCall = thread.call.registers.call();
        copy.arguments[position] = thread.scratch().0;
        self.execute_as(thread, copy)?;
        Ok(Next::Continue)
    }
}

fn write_time_left(thread: &Thread, timeout: Timeout, nanos: u64) {
    if let Timeout::At(address, unit) = timeout
        && thread.deadline() != NEVER
    {
        // Linux ignores it too if the timeout is in read-only memory.
        unit.write(thread.tracee, address, nanos).ok();
    }
}
