//! Keeps each process's table of descriptors up to date when it closes, duplicates and inherits them.

use super::outcome::{Failed, Handled, Outcome};
use crate::Supervisor;
use crate::emulation::injection::Caller;
use crate::linux::raw::{FdNumber, raw_call};
use crate::linux::tracee::Gone;
use crate::state::descriptors::{Descriptor, Kind};
use crate::state::{Next, Thread};
use std::cell::OnceCell;
use std::ops::RangeInclusive;
use std::rc::Rc;

/// Puts the descriptor `new` in the place of `fd`, which keeps its flag FD_CLOEXEC.
pub fn move_onto(caller: &mut Caller<'_>, new: i64, fd: FdNumber) -> Result<(), Gone> {
    let closes_on_exec = caller.call(raw_call!(SYS_fcntl, fd, libc::F_GETFD))? as i32 & libc::FD_CLOEXEC != 0;
    caller.call(raw_call!(SYS_dup3, new, fd, if closes_on_exec { libc::O_CLOEXEC } else { 0 }))?;
    Ok(())
}

impl Supervisor {
    /// Returns what is known about a descriptor of a thread's process.
    pub(super) fn descriptor(&mut self, thread: &Thread, fd: FdNumber) -> Result<Rc<Descriptor>, Failed> {
        let all = &mut self.process_of(thread).descriptors;
        if let Some(known) = all.get(&fd) {
            return Ok(Rc::clone(known));
        }
        let kind = Kind::of(thread.tracee, fd).ok_or(Failed::LeftToKernel)?;
        Ok(Rc::clone(all.entry(fd).or_insert(Rc::new(Descriptor { kind, copy: OnceCell::new() }))))
    }

    /// Like [`Supervisor::descriptor`], with a copy. The thread must have stopped before its call.
    pub(crate) fn copied_descriptor(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
    ) -> Result<Rc<Descriptor>, Failed> {
        let descriptor = self.descriptor(thread, fd)?;
        if descriptor.copy.get().is_none() {
            let letter = self.mailbox.letter(fd, thread.scratch());
            self.before_call(thread, |caller| letter.send(caller))?;
            descriptor.copy.set(self.mailbox.receive().ok_or(Failed::LeftToKernel)?).ok();
        }
        Ok(descriptor)
    }

    /// Adds the descriptor with a copy that the call at whose end a thread is has created.
    pub(super) fn add_descriptor_after_call(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
        kind: Kind,
    ) -> Result<Option<Rc<Descriptor>>, Gone> {
        let letter = self.mailbox.letter(fd, thread.scratch());
        self.after_call(thread, |caller| letter.send(caller))?;
        let Some(copy) = self.mailbox.receive() else { return Ok(None) };
        let descriptor = Descriptor::with_copy(kind, copy);
        self.process_of(thread).descriptors.insert(fd, Rc::clone(&descriptor));
        Ok(Some(descriptor))
    }

    /// Executes a call that creates an eventfd with these flags in place of something of this kind.
    pub(super) fn create_emulated(&mut self, thread: &Thread, kind: Kind, flags: i32) -> Handled {
        assert!(kind.is_emulated(), "other descriptors are what they seem");
        // The flags of a timerfd and a signalfd have the values of an eventfd's.
        let result = self.execute_as(thread, raw_call!(SYS_eventfd2, 0, flags))?;
        if result >= 0 {
            self.add_descriptor_after_call(thread, FdNumber(result as i32), kind)?;
        }
        Ok(Outcome::Done(Next::Continue))
    }

    pub(super) fn close_descriptor(&mut self, thread: &Thread, fd: FdNumber) -> Handled {
        self.check_connecting();
        let closed = self.process_of(thread).descriptors.remove(&fd);
        let Some(link) = closed.and_then(|closed| self.link_of(&closed)) else {
            return Err(Failed::LeftToKernel);
        };
        self.execute(thread)?;
        self.network.connections.pass_on(link.connection, self.now);
        Ok(Outcome::Free(Next::Continue))
    }

    pub(super) fn close_range(&mut self, thread: &Thread, closed: RangeInclusive<u32>) -> Handled {
        self.check_connecting();
        self.process_of(thread).descriptors.retain(|fd, _| !closed.contains(&(fd.0 as u32)));
        Err(Failed::LeftToKernel)
    }

    pub(super) fn duplicate(&mut self, thread: &Thread, from: FdNumber, to: Option<FdNumber>) -> Handled {
        self.check_connecting();
        let all = &mut self.process_of(thread).descriptors;
        let emulated = all.get(&from).filter(|source| source.kind.is_emulated()).cloned();
        if emulated.is_none() && to.is_none_or(|to| !all.contains_key(&to)) {
            return Err(Failed::LeftToKernel);
        }
        let new = FdNumber(self.execute(thread)? as i32);
        if new.0 >= 0 && new != from {
            let all = &mut self.process_of(thread).descriptors;
            match emulated {
                Some(source) => all.insert(new, source),
                None => all.remove(&new),
            };
        }
        Ok(Outcome::Free(Next::Continue))
    }

    /// Gives a new process the timerfds and signalfds of its parent. The others are examined when it uses them.
    pub(crate) fn inherit_descriptors(&mut self, parent: &Thread, child: &Thread) -> Result<(), Gone> {
        let emulated = self.process_of(parent).descriptors.iter().filter(|(_, one)| one.kind.is_emulated());
        let emulated: Vec<(FdNumber, Rc<Descriptor>)> =
            emulated.map(|(fd, one)| (*fd, Rc::clone(one))).collect();
        for (fd, descriptor) in emulated {
            let Kind::Signals(mask) = &descriptor.kind else {
                self.process_of(child).descriptors.insert(fd, descriptor);
                continue;
            };
            // A signalfd shows each process its own signals, so the child needs an eventfd of its own.
            let flags = if descriptor.is_blocking() { 0 } else { libc::EFD_NONBLOCK };
            let is_replaced = self.after_call(child, |caller| {
                let new = caller.call(raw_call!(SYS_eventfd2, 0, flags))?;
                move_onto(caller, new, fd)?;
                caller.call(raw_call!(SYS_close, new))?;
                Ok(new >= 0)
            })?;
            if is_replaced {
                self.add_descriptor_after_call(child, fd, Kind::Signals(mask.clone()))?;
            }
        }
        Ok(())
    }

    /// Forgets the descriptors of a process that has executed a program, but for emulated ones that are still open.
    pub(crate) fn keep_descriptors_across_exec(&mut self, thread: &Thread) {
        let is_open = |fd: &FdNumber| thread.tracee.in_procfs(format_args!("fd/{}", fd.0)).is_symlink();
        self.process_of(thread)
            .descriptors
            .retain(|fd, descriptor| descriptor.kind.is_emulated() && is_open(fd));
    }
}
