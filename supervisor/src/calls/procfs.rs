//! The files of procfs that show the machine's load or its randomness. The others are real.

use super::call::{Buffers, Transfer};
use super::outcome::{Failed, Handled, Outcome};
use super::system::MEMORY;
use crate::Supervisor;
use crate::clocks::{Clock, NANOS_PER_SECOND};
use crate::state::{Next, Thread};
use nix::unistd::{Whence, lseek};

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

impl Supervisor {
    fn virtual_content(&mut self, thread: &Thread, path: &str) -> Option<String> {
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
            _ => return None,
        })
    }

    pub(super) fn read_procfs(&mut self, thread: &Thread, path: &str, transfer: Transfer) -> Handled {
        let Buffers::One { address, length } = transfer.buffers else { return Err(Failed::LeftToKernel) };
        let text = self.virtual_content(thread, path).ok_or(Failed::LeftToKernel)?;
        // The real file keeps the position, which the program may have changed.
        let file = self.copied_descriptor(thread, transfer.fd)?;
        let position = lseek(file.fd(), 0, Whence::SeekCur)?;
        let rest = text.as_bytes().get(position as usize..).unwrap_or_default();
        let part = &rest[..rest.len().min(length)];
        thread.tracee.write(address, part)?;
        lseek(file.fd(), part.len() as i64, Whence::SeekCur)?;
        Ok(Outcome::Free(Next::Return(part.len() as i64)))
    }
}
