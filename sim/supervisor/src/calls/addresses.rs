//! Reads and writes the addresses of sockets in a program's memory.

use super::call::{GivenAddress, SizedResult};
use crate::linux::tracee::Tracee;
use nix::errno::Errno;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// The offset of the port in `sockaddr_in` and `sockaddr_in6`, after the family.
pub const PORT_OFFSET: usize = 2;

/// What a `sockaddr` names.
pub enum Named {
    /// An address of IPv4 in the form of IPv6 is given as that of IPv4.
    Internet(SocketAddr),
    Path(Vec<u8>),
    Abstract(Vec<u8>),
    Other,
}

impl GivenAddress {
    pub fn read(self, tracee: Tracee) -> Result<Named, Errno> {
        let bytes = tracee.bytes(self.address, (self.length as usize).min(size_of::<libc::sockaddr_un>()))?;
        let (family, rest) = bytes.split_first_chunk().ok_or(Errno::EINVAL)?;
        let internet = |ip: Option<IpAddr>| {
            let ip = ip.ok_or(Errno::EINVAL)?.to_canonical();
            Ok(Named::Internet(SocketAddr::new(ip, u16::from_be_bytes([rest[0], rest[1]]))))
        };
        match (i32::from(u16::from_ne_bytes(*family)), rest) {
            (libc::AF_INET, _) => {
                internet(rest.get(2..).and_then(<[u8]>::first_chunk::<4>).map(|ip| (*ip).into()))
            }
            // The flow label is between the port and the address.
            (libc::AF_INET6, _) => {
                internet(rest.get(6..).and_then(<[u8]>::first_chunk::<16>).map(|ip| (*ip).into()))
            }
            (libc::AF_UNIX, [0, name @ ..]) => Ok(Named::Abstract(name.to_vec())),
            (libc::AF_UNIX, [_, ..]) => {
                Ok(Named::Path(rest.iter().copied().take_while(|byte| *byte != 0).collect()))
            }
            _ => Ok(Named::Other),
        }
    }

    pub fn internet(self, tracee: Tracee) -> Result<SocketAddr, Errno> {
        match self.read(tracee)? {
            Named::Internet(address) => Ok(address),
            _ => Err(Errno::EAFNOSUPPORT),
        }
    }
}

impl SizedResult {
    /// Returns the size of the buffer.
    pub fn size(self, tracee: Tracee) -> Result<usize, Errno> {
        usize::try_from(tracee.int(self.length)? as i32).map_err(|_| Errno::EINVAL)
    }

    /// Writes an address, as far as it fits. A socket that `is_v6` shows every address in the form of IPv6.
    pub fn write_address(self, tracee: Tracee, address: SocketAddr, is_v6: bool) -> Result<(), Errno> {
        let (family, rest) = match address.ip() {
            IpAddr::V4(ip) if !is_v6 => (libc::AF_INET, [&ip.octets()[..], &[0; 8]].concat()),
            IpAddr::V4(ip) => {
                (libc::AF_INET6, [&[0; 4][..], &ip.to_ipv6_mapped().octets(), &[0; 4]].concat())
            }
            IpAddr::V6(ip) => (libc::AF_INET6, [&[0; 4][..], &ip.octets(), &[0; 4]].concat()),
        };
        let bytes = [&(family as u16).to_ne_bytes()[..], &address.port().to_be_bytes(), &rest].concat();
        tracee.write(self.buffer, &bytes[..bytes.len().min(self.size(tracee)?)])?;
        tracee.put_int(self.length, bytes.len() as u32)
    }

    /// Writes the value of an option, as far as it fits.
    pub fn write_option(self, tracee: Tracee, value: &[u8]) -> Result<(), Errno> {
        let written = &value[..value.len().min(self.size(tracee)?)];
        tracee.write(self.buffer, written)?;
        tracee.put_int(self.length, written.len() as u32)
    }
}

pub fn loopback(is_v6: bool) -> IpAddr {
    if is_v6 { Ipv6Addr::LOCALHOST.into() } else { Ipv4Addr::LOCALHOST.into() }
}

/// Returns the address of a socket that is not bound.
pub fn unspecified(is_v6: bool) -> SocketAddr {
    SocketAddr::new(if is_v6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }, 0)
}
