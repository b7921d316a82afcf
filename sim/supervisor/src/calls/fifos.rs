//! Opening a FIFO, which waits until another process opens its other end. The supervisor opens the FIFO too: to see
//! whether that end is open, and to keep it open while the kernel executes the thread's call.

use super::outcome::{Failed, Handled, Outcome};
use crate::state::descriptors::{Descriptor, Fd, Kind};
use crate::state::{FileId, Next, Thread, Wait};
use crate::{NEVER, Supervisor, Time};
use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::sys::stat::Mode;
use nix::sys::statfs::statfs;
use std::path::Path;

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
    pub(super) fn open_fifo(
        &mut self,
        thread: &mut Thread,
        path: &Path,
        file: FileId,
        flags: i32,
    ) -> Handled {
        let is_unnamed = statfs(path).is_ok_and(|system| system.filesystem_type().0 as u64 == PIPEFS_MAGIC);
        if is_unnamed || flags & libc::O_EXCL != 0 {
            return Err(Failed::LeftToKernel);
        }
        // If the supervisor may not open the FIFO, the kernel reports that or waits.
        let open = |access| open_at_once(path, access).map_err(|_| Failed::LeftToKernel);
        let hold = |end| Descriptor::with_copy(Kind::Pipe, end);
        // The process that has opened the other end may have closed it again, and the call would wait for the next.
        let other_end = match flags & libc::O_ACCMODE {
            _ if flags & libc::O_NONBLOCK != 0 => None,
            libc::O_RDONLY => {
                if thread.call.fifo.is_none() {
                    thread.call.fifo = Some(hold(open(OFlag::O_RDONLY)?));
                    self.after_fifo_opened(path, file);
                }
                let reader = thread.call.fifo.clone().expect("the FIFO is open");
                if !has_writer(&reader) {
                    let all = vec![(reader, libc::POLLIN)];
                    return Ok(Outcome::Wait(Wait::Descriptors { all, on_timeout: None, mask: None }, NEVER));
                }
                Some(open(OFlag::O_WRONLY)?)
            }
            libc::O_WRONLY if thread.call.fifo.is_some() => Some(open(OFlag::O_RDONLY)?),
            libc::O_WRONLY => match open_at_once(path, OFlag::O_WRONLY) {
                Err(Errno::ENXIO) => {
                    thread.call.unread_fifo = Some(file);
                    return Ok(Outcome::Wait(Wait::Retry, self.now + RETRY_INTERVAL));
                }
                Err(_) => return Err(Failed::LeftToKernel),
                Ok(writer) => Some(writer),
            },
            _ => None,
        };
        self.execute(thread)?;
        drop(other_end);
        thread.call.fifo = None;
        thread.call.unread_fifo = None;
        self.after_fifo_opened(path, file);
        Ok(Outcome::Done(Next::Continue))
    }

    /// Lets the threads that are opening a FIFO check again. A writer counts as one from the moment it has a reader.
    fn after_fifo_opened(&mut self, path: &Path, file: FileId) {
        for thread in self.threads.iter_mut().filter(|thread| matches!(thread.next, Next::Wait(_))) {
            if thread.call.unread_fifo == Some(file)
                && let Ok(writer) = open_at_once(path, OFlag::O_WRONLY)
            {
                thread.call.unread_fifo = None;
                thread.call.fifo = Some(Descriptor::with_copy(Kind::Pipe, writer));
            }
            if thread.call.fifo.is_some() {
                thread.retry(self.now);
            }
        }
    }
}
