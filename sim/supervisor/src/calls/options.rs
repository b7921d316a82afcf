//! The options of TCP sockets. A Unix socket has most of those at the level SOL_SOCKET. The supervisor keeps the
//! others. It applies them to a real TCP socket that is never used, so that the kernel checks them and knows their
//! defaults.

use super::call::SizedResult;
use super::outcome::{Failed, Handled, Outcome};
use crate::Supervisor;
use crate::linux::raw::Address;
use crate::network::{Socket, State};
use crate::state::descriptors::Fd;
use crate::state::{Next, Thread};
use nix::errno::Errno;
use nix::sys::socket::{self, AddressFamily, SockFlag, SockType};

/// The most bytes of an option's value that are used.
const LONGEST_VALUE: usize = 1024;

/// The first field of `struct tcp_info`.
const ESTABLISHED: u8 = 1;
const SYN_SENT: u8 = 2;
const LISTENING: u8 = 10;

const SUCCESS: Handled = Ok(Outcome::Free(Next::Return(0)));

fn is_of_unix_socket(level: i32, name: i32) -> bool {
    use libc::{SO_DOMAIN, SO_LINGER, SO_PROTOCOL, SO_REUSEPORT, SO_ZEROCOPY};
    level == libc::SOL_SOCKET
        && ![SO_DOMAIN, SO_PROTOCOL, SO_REUSEPORT, SO_ZEROCOPY, SO_LINGER].contains(&name)
}

fn set(socket: &Fd, level: i32, name: i32, value: &[u8]) -> Result<(), Errno> {
    // SAFETY: the call reads only the bytes of `value`.
    Errno::result(unsafe {
        libc::setsockopt(socket.raw(), level, name, value.as_ptr().cast(), value.len() as u32)
    })?;
    Ok(())
}

fn get(socket: &Fd, level: i32, name: i32, size: usize) -> Result<Vec<u8>, Errno> {
    let mut value = vec![0u8; size.min(LONGEST_VALUE)];
    let mut length = value.len() as u32;
    // SAFETY: the call writes at most `length` bytes to `value`, and their number to `length`.
    Errno::result(unsafe {
        libc::getsockopt(socket.raw(), level, name, value.as_mut_ptr().cast(), &raw mut length)
    })?;
    value.truncate(length as usize);
    Ok(value)
}

/// Gives an accepted socket the options of its listener that a Unix socket has, but does not inherit.
pub fn inherit_options(listener: &Fd, accepted: &Fd) {
    for name in [libc::SO_RCVTIMEO, libc::SO_SNDTIMEO, libc::SO_KEEPALIVE, libc::SO_REUSEADDR] {
        if let Ok(value) = get(listener, libc::SOL_SOCKET, name, size_of::<libc::timeval>()) {
            set(accepted, libc::SOL_SOCKET, name, &value).ok();
        }
    }
}

impl Socket {
    /// Gives a real socket the options that the program has set.
    pub fn apply_options(&self, real: &Fd) {
        for ((level, name), value) in &self.options {
            set(real, *level, *name, value).ok();
        }
    }

    /// Returns a real TCP socket with the same options. The kernel may have no IPv6.
    fn model(&self) -> Option<Fd> {
        let family = if self.is_v6 { AddressFamily::Inet6 } else { AddressFamily::Inet };
        let model = socket::socket(family, SockType::Stream, SockFlag::SOCK_CLOEXEC, None).ok()?.into();
        self.apply_options(&model);
        Some(model)
    }
}

impl Supervisor {
    pub(super) fn get_option(
        &mut self,
        thread: &Thread,
        inode: u64,
        level: i32,
        name: i32,
        result: SizedResult,
    ) -> Handled {
        let socket = self.network.socket(inode);
        if (level, name) == (libc::SOL_SOCKET, libc::SO_ERROR)
            && let Some(errno) = socket.error.take()
        {
            result.write_option(thread.tracee, &(errno as i32).to_ne_bytes())?;
            return SUCCESS;
        }
        if is_of_unix_socket(level, name) {
            return Err(Failed::LeftToKernel);
        }
        let mut value = match socket.model() {
            Some(model) => get(&model, level, name, result.size(thread.tracee)?).map_err(Failed::Call)?,
            None => socket.options.get(&(level, name)).cloned().unwrap_or_else(|| vec![0; size_of::<i32>()]),
        };
        if let (libc::IPPROTO_TCP, libc::TCP_INFO, [state, rest @ ..]) = (level, name, &mut value[..]) {
            // Some of the other fields follow real time.
            rest.fill(0);
            match socket.state {
                State::Unconnected | State::ShutDown => {}
                State::Listening { .. } => *state = LISTENING,
                State::Connecting { .. } => *state = SYN_SENT,
                State::Connected { .. } => *state = ESTABLISHED,
            }
        }
        result.write_option(thread.tracee, &value)?;
        SUCCESS
    }

    /// `option` is its level and its name.
    pub(super) fn set_option(
        &mut self,
        thread: &Thread,
        inode: u64,
        option: (i32, i32),
        value: Address,
        length: usize,
    ) -> Handled {
        let (level, name) = option;
        if is_of_unix_socket(level, name) {
            return Err(Failed::LeftToKernel);
        }
        let value = thread.tracee.bytes(value, length.min(LONGEST_VALUE))?;
        let socket = self.network.socket(inode);
        if let Some(model) = socket.model() {
            set(&model, level, name, &value).map_err(Failed::Call)?;
        }
        socket.options.insert(option, value);
        self.apply_linger(inode);
        SUCCESS
    }

    /// Lets a connected socket reset its connection when it is closed, if it has SO_LINGER with a time of 0.
    pub(super) fn apply_linger(&mut self, inode: u64) {
        let socket = self.network.socket(inode);
        let Some(link) = socket.link() else { return };
        // `struct linger` has two `int`s: whether it is on, and the seconds.
        let resets = socket.options.get(&(libc::SOL_SOCKET, libc::SO_LINGER)).is_some_and(
            |value| matches!(value.as_chunks::<4>().0, [is_on, [0, 0, 0, 0], ..] if *is_on != [0; 4]),
        );
        self.network.connections.set_resets_on_close(link.connection, resets);
    }
}
