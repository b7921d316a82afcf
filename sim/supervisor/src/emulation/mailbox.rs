//! Fetches copies of the programs' descriptors. A program sends a copy over a Unix socket, because containers often
//! refuse `pidfd_getfd`.

use crate::emulation::injection::Caller;
use crate::linux::raw::{Address, FdNumber, raw_call};
use crate::linux::tracee::Gone;
use crate::state::descriptors::{FILE_LIMITS, Fd};
use crate::state::random::real_random;
use nix::sys::socket::{ControlMessageOwned, MsgFlags, recvmsg};
use std::io::{self, IoSliceMut};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// The number of descriptors that copies leave free, so that procfs can still be read.
const RESERVE: u64 = 64;

/// The socket on which the supervisor receives copies.
pub struct Mailbox {
    socket: UnixDatagram,
    /// Its `sockaddr_un`.
    address: Vec<u8>,
    /// The content of a valid message. Any process of this machine can send to the socket.
    secret: u64,
}

/// A `sendmsg` that a program can make, which sends one of its descriptors.
pub struct Letter {
    header: Address,
    bytes: Vec<u8>,
}

impl Mailbox {
    pub fn new(name: &str) -> io::Result<Mailbox> {
        let socket = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(name)?)?;
        let address = [&(libc::AF_UNIX as u16).to_ne_bytes()[..], &[0], name.as_bytes()].concat();
        Ok(Mailbox { socket, address, secret: real_random() })
    }

    /// Returns the arguments with which a program sends `fd` here, for its memory at `scratch`.
    pub fn letter(&self, fd: FdNumber, scratch: Address) -> Letter {
        const SECRET_SIZE: u64 = 8;
        /// The size of a `cmsghdr` with one descriptor, without and with its padding.
        const CONTROL_SIZES: [u64; 2] = [20, 24];
        // The parts follow each other: a `msghdr`, an `iovec`, the data, the `cmsghdr`, and the address.
        let vector = scratch + size_of::<libc::msghdr>();
        let data = vector + size_of::<libc::iovec>();
        let control = data + SECRET_SIZE as usize;
        let address = control + CONTROL_SIZES[1] as usize;
        let level_and_type = libc::SOL_SOCKET as u64 | (libc::SCM_RIGHTS as u64) << 32;
        let parts: [&[u64]; 4] = [
            &[address.0, self.address.len() as u64, vector.0, 1, control.0, CONTROL_SIZES[1], 0],
            &[data.0, SECRET_SIZE],
            &[self.secret],
            &[CONTROL_SIZES[0], level_and_type, fd.0 as u64],
        ];
        let mut bytes: Vec<u8> = parts.concat().into_iter().flat_map(u64::to_ne_bytes).collect();
        assert_eq!(scratch + bytes.len(), address, "each part has the size of its struct");
        bytes.extend(&self.address);
        Letter { header: scratch, bytes }
    }

    /// Returns the descriptor that a program has just sent, unless one of the two processes has too many open files.
    pub fn receive(&self) -> Option<Fd> {
        loop {
            let mut secret = [0; 8];
            let mut control = nix::cmsg_space!(i32);
            let flags = MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_CMSG_CLOEXEC;
            let mut data = [IoSliceMut::new(&mut secret)];
            let message =
                recvmsg::<()>(self.socket.as_raw_fd(), &mut data, Some(&mut control), flags).ok()?;
            let mut received: Vec<Fd> = Vec::new();
            for part in message.cmsgs().into_iter().flatten() {
                if let ControlMessageOwned::ScmRights(all) = part {
                    // SAFETY: the kernel has just created these descriptors, and nothing else owns them.
                    received.extend(all.into_iter().map(|fd| Fd::from(unsafe { OwnedFd::from_raw_fd(fd) })));
                }
            }
            if secret == self.secret.to_ne_bytes() {
                return received.pop().filter(|fd| fd.raw() as u64 + RESERVE < FILE_LIMITS[1]);
            }
        }
    }
}

impl Letter {
    /// If this fails in the program, the mailbox stays empty.
    pub fn send(&self, caller: &mut Caller<'_>) -> Result<(), Gone> {
        if caller.tracee.write(self.header, &self.bytes).is_err() {
            return Ok(());
        }
        let socket =
            caller.call(raw_call!(SYS_socket, libc::AF_UNIX, libc::SOCK_DGRAM | libc::SOCK_CLOEXEC))?;
        caller.call(raw_call!(SYS_sendmsg, socket, self.header, libc::MSG_DONTWAIT))?;
        caller.call(raw_call!(SYS_close, socket))?;
        Ok(())
    }
}
