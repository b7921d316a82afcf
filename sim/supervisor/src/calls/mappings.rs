//! The files of procfs that list a process's mappings, without what differs between runs.
//!
//! Runtimes find their stack and their code there, so the addresses, rights, offsets and paths are real. Devices and
//! inodes are replaced, because the kernel numbers them for the whole machine. No page counts as resident, because
//! that depends on the page cache and on other processes.

use crate::linux::memory::SMALLEST_PAGE;
use crate::state::descriptors::Fd;
use nix::errno::Errno;
use nix::sys::uio::pread;
use xxhash_rust::xxh3::xxh3_64;

/// The device of a mapping without a file.
const NO_DEVICE: &[u8] = b"00:00";

/// The device that all mapped files seem to be on.
const DEVICE: &str = "00:01";

/// The width to which the kernel pads the fields before a path.
const WIDTH_OF_FIELDS: usize = 72;

/// The sizes in `smaps` that follow from the program's own calls.
const FIXED_SIZES: [&[u8]; 3] = [b"Size:", b"KernelPageSize:", b"MMUPageSize:"];

/// The format of a list of mappings.
#[derive(Copy, Clone)]
pub enum Listing {
    /// A line for each mapping, which lines such as `Rss: 8 kB` may follow.
    Ranges,
    /// A line for each mapping, with its policy and counts such as `dirty=2`.
    Numa,
}

impl Listing {
    /// Returns the format of the file at a path in procfs, if that lists the mappings of a process or a thread.
    pub fn at(path: &str) -> Option<Listing> {
        match path.rsplit('/').next()? {
            "maps" | "smaps" | "smaps_rollup" => Some(Listing::Ranges),
            "numa_maps" => Some(Listing::Numa),
            _ => None,
        }
    }

    /// Returns the whole text that a program gets in place of that of `real`, whose position does not change.
    pub fn read(self, real: &Fd) -> Result<Vec<u8>, Errno> {
        let mut shown = Vec::new();
        for line in read_whole(real)?.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            shown.extend(match self {
                // An address has no capital letters.
                Listing::Ranges if line[0].is_ascii_uppercase() => shown_property(line),
                Listing::Ranges => shown_range(line),
                Listing::Numa => shown_policy(line),
            });
            shown.push(b'\n');
        }
        Ok(shown)
    }
}

fn read_whole(file: &Fd) -> Result<Vec<u8>, Errno> {
    let mut whole = Vec::new();
    let mut part = [0; SMALLEST_PAGE as usize];
    loop {
        match pread(file, &mut part, whole.len() as i64)? {
            0 => return Ok(whole),
            length => whole.extend_from_slice(&part[..length]),
        }
    }
}

/// Converts a line such as `7f00-7f10 r-xp 00002000 fe:00 247026    /usr/bin/cat`.
fn shown_range(line: &[u8]) -> Vec<u8> {
    let fields = Vec::from_iter(line.splitn(6, |byte| *byte == b' '));
    let [addresses, rights, offset, device, _inode, path] = fields[..] else { return line.to_vec() };
    if device == NO_DEVICE {
        return line.to_vec();
    }
    let path = without_inode(path.trim_ascii_start());
    // Programs use the inode to tell which mappings belong together, also across readings. Only 0 means no file.
    let inode = (xxh3_64(path.strip_suffix(b" (deleted)").unwrap_or(&path)) as u32).max(1);
    let mut shown = [addresses, rights, offset, format!("{DEVICE} {inode}").as_bytes()].join(&b' ');
    shown.resize(shown.len().max(WIDTH_OF_FIELDS), b' ');
    shown.push(b' ');
    shown.extend(path);
    shown
}

/// Converts a line such as `Rss:     8 kB`.
fn shown_property(line: &[u8]) -> Vec<u8> {
    let name = line.split(|byte| *byte == b' ').next().unwrap_or_default();
    if !line.ends_with(b" kB") || FIXED_SIZES.contains(&name) {
        return line.to_vec();
    }
    format!("{:<16}{:>8} kB", String::from_utf8_lossy(name), 0).into_bytes()
}

/// Converts a line such as `7f00 default file=/usr/bin/cat mapped=2 N0=2`. The kernel escapes ` ` and `=` in the path.
fn shown_policy(line: &[u8]) -> Vec<u8> {
    let is_count = |word: &[u8]| {
        let value = word.splitn(2, |byte| *byte == b'=').nth(1);
        value.is_some_and(|value| value.iter().all(u8::is_ascii_digit))
    };
    let words = line.split(|byte| *byte == b' ').filter(|word| !is_count(word));
    Vec::from_iter(words.map(without_inode)).join(&b' ')
}

/// Puts 0 in the place of the inode in the names that the kernel makes of one: `/tmp/#123 (deleted)` for a file that
/// was created without a name, and `socket:[123]`.
fn without_inode(path: &[u8]) -> Vec<u8> {
    const AROUND_INODE: [(&[u8], &[u8]); 3] =
        [(b"/#", b" (deleted)"), (b"/#", br"\040(deleted)"), (b"socket:[", b"]")];
    for (before, after) in AROUND_INODE {
        let Some(rest) = path.strip_suffix(after) else { continue };
        let digits = rest.iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
        let start = &rest[..rest.len() - digits];
        if digits > 0 && start.ends_with(before) {
            return [start, b"0", after].concat();
        }
    }
    path.to_vec()
}
