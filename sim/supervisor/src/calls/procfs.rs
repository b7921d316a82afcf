//! The files of procfs that show the machine's load, its randomness, its mounts or a process's mappings. The others
//! are real.

use super::call::Buffers;
use super::mappings::Listing;
use super::outcome::{Failed, Handled, Outcome};
use super::system::MEMORY;
use crate::Supervisor;
use crate::linux::raw::FdNumber;
use crate::state::clocks::{Clock, NANOS_PER_SECOND};
use crate::state::descriptors::ProcfsFile;
use crate::state::{Next, Thread};
use nix::unistd::{Whence, lseek};
use std::rc::Rc;

/// Returns a UUID of version 4 with the bits of these words.
fn uuid(high: u64, low: u64) -> String {
    let variant = 0x8000 | low >> 50;
    let node = low & 0xffff_ffff_ffff;
    format!(
        "{:08x}-{:04x}-4{:03x}-{variant:04x}-{node:012x}\n",
        high >> 32,
        high >> 16 & 0xffff,
        high & 0xfff
    )
}

fn memory_info() -> String {
    let kibibytes = MEMORY >> 10;
    let sizes = [("MemTotal", kibibytes), ("MemFree", kibibytes / 2), ("MemAvailable", kibibytes / 2)];
    let unused = ["Buffers", "Cached", "Active", "Inactive", "SwapTotal", "SwapFree"].map(|name| (name, 0));
    sizes.iter().chain(&unused).map(|(name, size)| format!("{name}: {size} kB\n")).collect()
}

/// What a program reads in place of a real file.
enum Content {
    Text(String),
    Mappings(Listing),
}

impl Supervisor {
    fn virtual_text(&mut self, thread: &Thread, path: &str) -> Option<String> {
        let uptime = self.reading(&Clock::Monotonic) / NANOS_PER_SECOND;
        Some(match path {
            "/proc/uptime" => format!("{uptime}.00 {uptime}.00\n"),
            "/proc/loadavg" => "0.00 0.00 0.00 1/1 1\n".to_owned(),
            "/proc/stat" => {
                let times = format!("0 0 0 {} 0 0 0 0 0 0", uptime * 100);
                let booted = self.date_at_zero() / NANOS_PER_SECOND;
                format!("cpu  {times}\ncpu0 {times}\nctxt 0\nbtime {booted}\nprocesses 1\n")
            }
            "/proc/meminfo" => memory_info(),
            "/proc/sys/kernel/random/boot_id" => uuid(self.config.seed, self.config.date),
            "/proc/sys/kernel/random/uuid" => {
                let entropy = &mut self.process_of(thread).entropy;
                uuid(entropy.word(), entropy.word())
            }
            // A container's own list has the entries of the temporary directories, which change at any time.
            _ if self.spawner.has_namespaces
                && (path.ends_with("/mountinfo") || path.ends_with("/mounts")) =>
            {
                std::fs::read_to_string(format!("/proc/self/{}", path.rsplit('/').next()?)).ok()?
            }
            _ => return None,
        })
    }

    /// Reads at `position`, or else at the file's own.
    pub(super) fn read_procfs(
        &mut self,
        thread: &Thread,
        file: &ProcfsFile,
        fd: FdNumber,
        buffers: Buffers,
        position: Option<u64>,
    ) -> Handled {
        let content = match Listing::at(&file.path) {
            Some(listing) => Content::Mappings(listing),
            None => Content::Text(self.virtual_text(thread, &file.path).ok_or(Failed::LeftToKernel)?),
        };
        // The real file keeps the position, which the program may have changed.
        let real = self.copied_descriptor(thread, fd)?;
        let start = match position {
            Some(position) => position as usize,
            None => lseek(real.fd(), 0, Whence::SeekCur)? as usize,
        };
        let text: Rc<[u8]> = match content {
            Content::Text(text) => text.into_bytes().into(),
            Content::Mappings(listing) => {
                // A program may map memory between two reads, which must not tear a line apart.
                let begun = file.snapshot.take().filter(|_| start > 0);
                let text = match begun {
                    Some(text) => text,
                    None => listing.read(real.fd())?.into(),
                };
                file.snapshot.replace(Some(Rc::clone(&text)));
                text
            }
        };
        let rest = text.get(start..).unwrap_or_default();
        let mut read = 0;
        for (address, length) in buffers.parts(thread.tracee)? {
            let part = &rest[read..][..length.min(rest.len() - read)];
            thread.tracee.write(address, part)?;
            read += part.len();
        }
        if position.is_none() {
            lseek(real.fd(), read as i64, Whence::SeekCur)?;
        }
        Ok(Outcome::Free(Next::Return(read as i64)))
    }
}
