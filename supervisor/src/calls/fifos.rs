//! Opening a FIFO, which waits until another process opens its other end. The supervisor opens the FIFO too: to see
//! whether that end is open, and to keep it open while the kernel executes the thread's call.

use super::outcome::{Failed, Handled, Outcome};
use crate::descriptors::{Descriptor, Fd, Kind};
use crate::state::{Next, Thread, Wait};
use crate::{NEVER, Supervisor, Time};
use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::sys::stat::Mode;
use nix::sys::statfs::statfs;
use std::path::Path;
use std::rc::Rc;

/// How often a writer looks for a reader outside the run.
const RETRY_INTERVAL: Time = 1_000_000;

/// The type of the file system that has the pipes without a name.
const PIPEFS_MAGIC: u64 = 0x5049_5045;

fn open_at_once(path: &Path, access: OFlag) -> Result<Fd, Errno> {
    Ok(open(path, access | OFlag::O_NONBLOCK | OFlag::O_CLOEXEC, Mode::empty())?.into())
}

/// Returns whether a FIFO has a writer, or has had one since `reader` was opened.
fn has_writer(reader: &Descriptor) -> bool {
    // The FIFO is empty when it is read, so no data is lost. Without a writer, the read finds the end of the file.
    reader.is_ready(libc::POLLIN) || nix::unistd::read(reader.fd(), &mut [0]) == Err(Errno::EAGAIN)
}

impl Supervisor {
    pub(super) fn open_fifo(&mut self, thread: &mut Thread, path: &Path, flags: i32) -> Handled {
        let is_unnamed = statfs(path).is_ok_and(|system| system.filesystem_type().0 as u64 == PIPEFS_MAGIC);
        if is_unnamed || flags & libc::O_EXCL != 0 {
            return Err(Failed::LeftToKernel);
        }
        let may_wait = flags & libc::O_NONBLOCK == 0;
        let mut writer = None;
        match flags & libc::O_ACCMODE {
            libc::O_RDONLY if may_wait => {
                let reader = self.reader_for(thread, path)?;
                if !has_writer(&reader) {
                    let all = vec![(reader, libc::POLLIN)];
                    return Ok(Outcome::Wait(Wait::Descriptors { all, on_timeout: None, mask: None }, NEVER));
                }
                // The writer may have closed its end again, and the call would then wait for another.
                writer = Some(open_at_once(path, OFlag::O_WRONLY).map_err(|_| Failed::LeftToKernel)?);
            }
            libc::O_WRONLY if may_wait => match open_at_once(path, OFlag::O_WRONLY) {
                Ok(own) => writer = Some(own),
                Err(Errno::ENXIO) => return Ok(Outcome::Wait(Wait::Change, self.now + RETRY_INTERVAL)),
                Err(_) => return Err(Failed::LeftToKernel),
            },
            _ => {}
        }
        self.execute(thread)?;
        drop(writer);
        thread.call.fifo = None;
        self.wake_for_fifo();
        Ok(Outcome::Done(Next::Continue))
    }

    /// Returns the reading end that stands for a thread's own while it waits. With it, a writer can open the FIFO.
    fn reader_for(&mut self, thread: &mut Thread, path: &Path) -> Result<Rc<Descriptor>, Failed> {
        if let Some(reader) = &thread.call.fifo {
            return Ok(Rc::clone(reader));
        }
        let reader = open_at_once(path, OFlag::O_RDONLY).map_err(|_| Failed::LeftToKernel)?;
        self.wake_for_change();
        Ok(Rc::clone(thread.call.fifo.insert(Descriptor::with_copy(Kind::Pipe, reader))))
    }

    /// Lets the threads that are opening a FIFO check again.
    fn wake_for_fifo(&mut self) {
        for thread in &mut self.threads {
            if thread.call.fifo.is_some() && matches!(thread.next, Next::Wait(_)) {
                thread.retry(self.now);
            }
        }
        self.wake_for_change();
    }
}
