//! Starts an ordinary process while supervisors run in other threads.

use crate::linux::tracee::Tracee;
use crate::state::descriptors::STARTING;
use std::io;
use std::process::{Child, Command};
use std::sync::PoisonError;

/// Use this in place of [`Command::spawn`] while any supervisor may run. A new process briefly has copies of the
/// supervised programs' pipes and sockets. If one were closed then, its peer would notice at a random time.
///
/// # Errors
/// Those of [`Command::spawn`].
pub fn spawn_unsupervised(command: &mut Command) -> io::Result<Child> {
    let _starting = STARTING.write().unwrap_or_else(PoisonError::into_inner);
    let child = command.spawn()?;
    // `spawn` can return before `execve` has closed the copies. Opening this file waits for that part of `execve`.
    Tracee(child.id().cast_signed()).procfs("auxv");
    Ok(child)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::descriptors::Fd;
    use std::io::Read;
    use std::os::fd::OwnedFd;
    use std::os::unix::net::UnixStream;

    #[test]
    fn a_socket_closes_at_once_while_another_thread_starts_processes() {
        let starter = std::thread::spawn(|| {
            for _ in 0..100 {
                spawn_unsupervised(&mut Command::new("true")).unwrap().wait().unwrap();
            }
        });
        while !starter.is_finished() {
            let (own, mut peer) = UnixStream::pair().unwrap();
            peer.set_nonblocking(true).unwrap();
            drop(Fd::from(OwnedFd::from(own)));
            assert_eq!(peer.read(&mut [0]).ok(), Some(0));
        }
        starter.join().unwrap();
    }
}
