//! Reads and writes the memory of a traced thread.

use crate::linux::raw::Address;
use crate::linux::tracee::Tracee;
use nix::errno::Errno;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;
use std::ffi::OsString;
use std::io::{IoSlice, IoSliceMut};
use std::os::unix::ffi::OsStringExt;

/// Every size of a page is a multiple of this.
pub const SMALLEST_PAGE: u64 = 4096;

/// The bytes of a string that are read at once. Most paths are shorter.
const STRING_PART: u64 = 256;

impl Tracee {
    /// Fills `bytes` from the thread's memory.
    pub fn read(self, address: Address, bytes: &mut [u8]) -> Result<(), Errno> {
        if bytes.is_empty() {
            return Ok(());
        }
        let remote = [RemoteIoVec { base: address.0 as usize, len: bytes.len() }];
        let read = process_vm_readv(Pid::from_raw(self.0), &mut [IoSliceMut::new(bytes)], &remote)?;
        if read == bytes.len() { Ok(()) } else { Err(Errno::EFAULT) }
    }

    pub fn write(self, address: Address, bytes: &[u8]) -> Result<(), Errno> {
        if bytes.is_empty() {
            return Ok(());
        }
        let remote = [RemoteIoVec { base: address.0 as usize, len: bytes.len() }];
        let written = process_vm_writev(Pid::from_raw(self.0), &[IoSlice::new(bytes)], &remote)?;
        if written == bytes.len() { Ok(()) } else { Err(Errno::EFAULT) }
    }

    pub fn bytes(self, address: Address, length: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; length];
        self.read(address, &mut bytes)?;
        Ok(bytes)
    }

    /// Reads a path, which ends with a null byte.
    pub fn path(self, address: Address) -> Result<OsString, Errno> {
        let mut path = Vec::new();
        while path.len() < libc::PATH_MAX as usize {
            let next = address + path.len();
            // A part never crosses into the next page, which may not be mapped.
            let part = self.bytes(next, (STRING_PART - next.0 % STRING_PART) as usize)?;
            if let Some(end) = part.iter().position(|byte| *byte == 0) {
                path.extend_from_slice(&part[..end]);
                return Ok(OsString::from_vec(path));
            }
            path.extend(part);
        }
        Err(Errno::ENAMETOOLONG)
    }

    pub fn words<const N: usize>(self, address: Address) -> Result<[u64; N], Errno> {
        let mut words = [[0; 8]; N];
        self.read(address, words.as_flattened_mut())?;
        Ok(words.map(u64::from_ne_bytes))
    }

    /// Reads a word, unless `address` is null.
    pub fn optional_word(self, address: Address) -> Result<Option<u64>, Errno> {
        if address.is_null() {
            return Ok(None);
        }
        let [word] = self.words(address)?;
        Ok(Some(word))
    }

    /// Writes words, unless `address` is null.
    pub fn put_words<const N: usize>(self, address: Address, words: [u64; N]) -> Result<(), Errno> {
        if address.is_null() {
            Ok(())
        } else {
            self.write(address, words.map(u64::to_ne_bytes).as_flattened())
        }
    }

    pub fn int(self, address: Address) -> Result<u32, Errno> {
        let mut bytes = [0; 4];
        self.read(address, &mut bytes)?;
        Ok(u32::from_ne_bytes(bytes))
    }

    /// Writes an `int`, unless `address` is null.
    pub fn put_int(self, address: Address, value: u32) -> Result<(), Errno> {
        if address.is_null() { Ok(()) } else { self.write(address, &value.to_ne_bytes()) }
    }

    /// Returns the parts of the thread's memory.
    pub fn mappings(self) -> Vec<Mapping> {
        self.procfs("maps").lines().filter_map(Mapping::parse).collect()
    }
}

/// A line of the file `maps` in procfs.
pub struct Mapping {
    pub addresses: std::ops::Range<u64>,
    /// As in `r-xp`. The last letter is `s` if processes can share the memory.
    pub rights: String,
    /// The position of the first byte in the mapped file.
    pub offset: u64,
    /// The device and the inode of the file.
    pub file: String,
    pub path: String,
}

impl Mapping {
    fn parse(line: &str) -> Option<Mapping> {
        let hexadecimal = |text: &str| u64::from_str_radix(text, 16).ok();
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        Some(Mapping {
            addresses: hexadecimal(start)?..hexadecimal(end)?,
            rights: fields.next()?.to_owned(),
            offset: hexadecimal(fields.next()?)?,
            file: format!("{} {}", fields.next()?, fields.next()?),
            path: fields.next().unwrap_or_default().trim_start().to_owned(),
        })
    }
}
