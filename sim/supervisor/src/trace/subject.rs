//! Describes a call for a trace. Addresses and real ids are left out, because they may differ without effect.

use crate::Supervisor;
use crate::calls::{Buffers, Call, Direction, PathCall, SocketCall};
use crate::linux::raw::{Address, FdNumber};
use crate::state::Thread;
use crate::state::descriptors::Kind;

pub struct Subject {
    /// The name of the call, with its file or socket.
    pub text: String,
    /// Where the bytes are that its result counts.
    pub buffers: Option<Buffers>,
    pub content: Content,
}

/// Whether the result of a call is expected to be the same in each run.
#[derive(Copy, Clone, PartialEq, Eq)]
pub enum Content {
    Repeats,
    Varies,
}

/// Returns whether a file shows the state of the real machine. Many runtimes read these without effect on the run.
fn content_of(path: &str) -> Content {
    if path.starts_with("/proc/") || path.starts_with("/sys/") { Content::Varies } else { Content::Repeats }
}

impl Supervisor {
    /// `call` is `None` for one that the supervisor does not handle.
    pub(super) fn subject_of(&mut self, thread: &Thread, call: Option<Call>) -> Subject {
        let raw = thread.call.registers.call();
        let mut arguments = raw.reader();
        let mut subject =
            Subject { text: format!("`{}`", raw.name()), buffers: None, content: Content::Repeats };
        match (call, raw.number) {
            (Some(Call::Transfer(transfer)), _) => {
                self.add_descriptor(&mut subject, thread, transfer.fd, transfer.direction);
                subject.buffers = Some(transfer.buffers);
            }
            (Some(Call::ReadAt { fd, buffers, .. }), _) => {
                self.add_descriptor(&mut subject, thread, fd, Direction::In);
                subject.buffers = Some(buffers);
            }
            (Some(Call::Path(PathCall::WriteAt { fd, .. })), _) => {
                self.add_descriptor(&mut subject, thread, fd, Direction::Out);
            }
            (Some(Call::Path(call)), _) => {
                if let Some(path) = call.path() {
                    add_path(&mut subject, thread, path.name);
                }
            }
            (Some(Call::Stat { path, .. } | Call::Execute { path }), _) => {
                add_path(&mut subject, thread, path)
            }
            (Some(Call::Socket(_, SocketCall::Connect(address) | SocketCall::Bind(address))), _) => {
                if let Ok(address) = address.internet(thread.tracee) {
                    subject.text += &format!(" to {address}");
                }
            }
            // The result is a process id, which is real without a namespace.
            (Some(Call::WaitForChild(_)), _) => subject.content = Content::Varies,
            (Some(_), _) => {}
            (None, libc::SYS_getdents64) => {
                self.add_descriptor(&mut subject, thread, arguments.take(), Direction::In)
            }
            (None, libc::SYS_faccessat | libc::SYS_faccessat2) => {
                add_path(&mut subject, thread, arguments.skip(1).take())
            }
            #[cfg(target_arch = "x86_64")]
            (None, libc::SYS_access) => add_path(&mut subject, thread, arguments.take()),
            (None, _) => subject.content = Content::Varies,
        }
        subject
    }

    fn add_descriptor(&mut self, subject: &mut Subject, thread: &Thread, fd: FdNumber, direction: Direction) {
        // The table of descriptors stays as it is, so that a trace cannot change the run.
        let known = self.process_of(thread).descriptors.get(&fd).cloned();
        let examined = if known.is_none() { Kind::of(thread.tracee, fd) } else { None };
        let Some(kind) = known.as_ref().map(|known| &known.kind).or(examined.as_ref()) else { return };
        let what = match kind {
            Kind::File(file) if *file == self.groups[&thread.group].output => "its output".to_owned(),
            Kind::File(_) | Kind::Random | Kind::Procfs(_) => {
                let link = thread.tracee.in_procfs(format_args!("fd/{}", fd.0));
                let path = link.read_link().unwrap_or_default().to_string_lossy().into_owned();
                subject.content = content_of(&path);
                // The name of a file that was created without one has its inode.
                if path.ends_with(" (deleted)") { "a file without a name".to_owned() } else { path }
            }
            Kind::Socket { inode, .. } => {
                match self.network.sockets.get(inode).and_then(|socket| socket.link()) {
                    Some(link) => {
                        // With TLS or SCRAM, the owner sends real random bytes, and the program's answers depend on
                        // them.
                        if self.network.connections.leads_to_owner(link.connection) {
                            subject.content = Content::Varies;
                        }
                        format!("the connection to {}", link.peer)
                    }
                    None => "a socket".to_owned(),
                }
            }
            Kind::Pipe => "a pipe".to_owned(),
            Kind::Signals(_) | Kind::Timer(_) | Kind::Other => format!("the descriptor {}", fd.0),
        };
        subject.text += &format!(" {} {what}", if direction == Direction::In { "from" } else { "to" });
    }
}

fn add_path(subject: &mut Subject, thread: &Thread, path: Address) {
    if !path.is_null()
        && let Ok(path) = thread.tracee.path(path)
        && !path.is_empty()
    {
        subject.text += &format!(" of {}", path.display());
    }
}
