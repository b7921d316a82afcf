//! The system calls that the supervisor handles, with their arguments. Calls that differ only in form are one variant.

use crate::linux::raw::{Address, FdNumber};
use crate::linux::tracee::Tracee;
use crate::state::clocks::{Timeout, Unit};
use crate::state::identity::{Ids, Of};
use nix::errno::Errno;

#[derive(Copy, Clone)]
#[cfg_attr(target_arch = "aarch64", allow(dead_code, reason = "only x86-64 has some of the calls"))]
pub enum Call {
    Futex(Futex),
    Yield,
    Clock(ClockCall),
    Timer(TimerCall),
    Poll {
        entries: Address,
        count: u32,
        timeout: Timeout,
        mask: Address,
    },
    /// `mask_and_size` is null, or points to the address and the size of the mask.
    Select {
        count: i32,
        sets: [Address; 3],
        timeout: Timeout,
        mask_and_size: Address,
    },
    EpollWait {
        fd: FdNumber,
        events: Address,
        most: i32,
        timeout: Timeout,
        mask: Address,
    },
    Transfer(Transfer),
    /// Reads a file at a position, and never waits.
    ReadAt {
        fd: FdNumber,
        buffers: Buffers,
        position: u64,
    },
    /// The kernel copies from another descriptor. Only with `sendfile` can it `may_be_socket`.
    Copy {
        to: FdNumber,
        may_be_socket: bool,
    },
    Close(FdNumber),
    CloseRange {
        first: u32,
        last: u32,
        flags: u32,
    },
    /// Without `to`, the kernel chooses a free number.
    Duplicate {
        from: FdNumber,
        to: Option<FdNumber>,
    },
    NewSocket {
        family: i32,
        kind: i32,
        protocol: i32,
    },
    Socket(FdNumber, SocketCall),
    Path(PathCall),
    /// Writes a `struct stat`, or a `struct statx`. `path` is null if a descriptor names the file.
    Stat {
        path: Address,
        result: Address,
        is_statx: bool,
    },
    Signal(SignalCall),
    WaitForChild(ChildWait),
    Sync(SyncCall),
    Lock(LockCall),
    Machine(MachineCall),
    /// Only a process in an image stops at such a call.
    Identity(IdentityCall),
    /// Creates an object of System V IPC, or a message queue.
    NewIpc,
    SetDumpable(u64),
    /// Maps a file with code.
    MapCode {
        flags: i32,
    },
    ExitThread,
    /// `io_uring_setup`.
    NewRing,
    Execute {
        path: Address,
    },
    /// Programs do without the call, as they must on older kernels or in containers. Every program tries one that
    /// `is_routine`, so it is not worth mentioning.
    Refused {
        error: Errno,
        is_routine: bool,
    },
}

impl Call {
    /// Returns whether the call reads from a descriptor.
    pub fn reads_bytes(self) -> bool {
        matches!(self, Call::ReadAt { .. } | Call::Transfer(Transfer { direction: Direction::In, .. }))
    }

    /// Returns whether the call only tells the time, or the CPU time.
    pub fn reads_clock(self) -> bool {
        matches!(
            self,
            Call::Clock(ClockCall::Read { .. })
                | Call::Machine(MachineCall::Usage { .. } | MachineCall::Times(_))
        )
    }
}

#[derive(Copy, Clone)]
pub struct Futex {
    pub address: Address,
    pub operation: i32,
    pub value: u32,
    /// The address of the timeout, or for a requeue the most threads to move.
    pub timeout_or_count: u64,
    pub second: Address,
    /// The bits of a wait or wake-up, or the value that a requeue expects.
    pub third: u32,
}

#[derive(Copy, Clone)]
#[cfg_attr(target_arch = "aarch64", allow(dead_code, reason = "only x86-64 has some of the calls"))]
pub enum ClockCall {
    Sleep {
        clock: i32,
        flags: i32,
        time: Address,
        remaining: Address,
    },
    Read {
        clock: i32,
        result: Address,
        unit: Unit,
    },
    ReadSeconds {
        result: Address,
    },
    Set,
    /// Reads or changes the clock with a `struct timex`.
    Adjust {
        clock: i32,
        timex: Address,
    },
}

/// The addresses of a timer's new and old settings. Each has an interval and a value, and may be null.
#[derive(Copy, Clone)]
pub struct Settings {
    pub new: Address,
    pub old: Address,
}

#[derive(Copy, Clone)]
#[cfg_attr(target_arch = "aarch64", allow(dead_code, reason = "only x86-64 has some of the calls"))]
pub enum TimerCall {
    Alarm { seconds: u32 },
    Interval { which: i32, settings: Settings },
    Create { clock: i32, event: Address, result: Address },
    Set { id: i32, flags: i32, settings: Settings },
    Overruns { id: i32 },
    Delete { id: i32 },
    CreateFd { clock: i32, flags: i32 },
    SetFd { fd: FdNumber, flags: i32, settings: Settings },
}

#[derive(Copy, Clone, PartialEq, Eq)]
pub enum Direction {
    In,
    Out,
}

/// A call that reads or writes.
#[derive(Copy, Clone)]
pub struct Transfer {
    pub direction: Direction,
    pub fd: FdNumber,
    pub buffers: Buffers,
    pub flags: i32,
    /// The destination of `sendto`.
    pub to: Option<GivenAddress>,
    /// Where `recvfrom` writes the sender.
    pub from: Option<SizedResult>,
}

/// Where the data of a call is.
#[derive(Copy, Clone)]
pub enum Buffers {
    One {
        address: Address,
        length: usize,
    },
    /// An array of `iovec`.
    Vector {
        address: Address,
        count: usize,
    },
    /// A `msghdr`.
    Message(Address),
    /// An array of `mmsghdr`, each for one datagram.
    Messages {
        address: Address,
        count: u32,
    },
}

/// The fields of a `msghdr`.
pub struct MessageHeader {
    pub name: GivenAddress,
    pub buffers: Buffers,
    pub has_control: bool,
}

impl MessageHeader {
    pub fn read(tracee: Tracee, address: Address) -> Result<MessageHeader, Errno> {
        let [name, name_length, vector, count, _, control_length] = tracee.words(address)?;
        Ok(MessageHeader {
            name: GivenAddress { address: Address(name), length: name_length as u32 },
            buffers: Buffers::Vector { address: Address(vector), count: count as usize },
            has_control: control_length > 0,
        })
    }
}

impl Buffers {
    /// Returns the address and the length of each buffer. Several datagrams have none.
    pub fn parts(self, tracee: Tracee) -> Result<Vec<(Address, usize)>, Errno> {
        match self {
            Buffers::One { address, length } => Ok(vec![(address, length)]),
            Buffers::Vector { count, .. } if count > libc::UIO_MAXIOV as usize => Err(Errno::EINVAL),
            Buffers::Vector { address, count } => {
                let mut vector = vec![[[0u8; 8]; 2]; count];
                tracee.read(address, vector.as_flattened_mut().as_flattened_mut())?;
                let part = |[base, length]: [[u8; 8]; 2]| {
                    (Address(u64::from_ne_bytes(base)), usize::from_ne_bytes(length))
                };
                Ok(vector.into_iter().map(part).collect())
            }
            Buffers::Message(address) => MessageHeader::read(tracee, address)?.buffers.parts(tracee),
            Buffers::Messages { .. } => Ok(Vec::new()),
        }
    }

    /// Returns the first bytes of the buffers, at most `most`.
    pub fn bytes(self, tracee: Tracee, most: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = Vec::new();
        for (address, length) in self.parts(tracee)? {
            bytes.extend(tracee.bytes(address, length.min(most - bytes.len()))?);
        }
        Ok(bytes)
    }
}

/// A `sockaddr` that a program passes.
#[derive(Copy, Clone)]
pub struct GivenAddress {
    pub address: Address,
    pub length: u32,
}

/// A buffer for a result. The `int` at `length` has its size, and gets that of the result.
#[derive(Copy, Clone)]
pub struct SizedResult {
    pub buffer: Address,
    pub length: Address,
}

#[derive(Copy, Clone)]
pub enum SocketCall {
    Bind(GivenAddress),
    Listen,
    Connect(GivenAddress),
    Accept { peer: SizedResult, flags: i32 },
    Shutdown { how: i32 },
    OwnName(SizedResult),
    PeerName(SizedResult),
    GetOption { level: i32, name: i32, value: SizedResult },
    SetOption { level: i32, name: i32, value: Address, length: u32 },
}

/// A path, which is relative to `directory` unless it is absolute. Without a name, it stands for that descriptor.
#[derive(Copy, Clone)]
pub struct PathAt {
    pub directory: FdNumber,
    pub name: Address,
}

/// A call that may change a file or a directory.
#[derive(Copy, Clone)]
#[cfg_attr(target_arch = "aarch64", allow(dead_code, reason = "only x86-64 has some of the calls"))]
pub enum PathCall {
    Open {
        path: PathAt,
        flags: i32,
    },
    /// The flags are the first field of the struct at `how`.
    OpenHow {
        path: PathAt,
        how: Address,
    },
    /// Creates a directory, a FIFO or a symbolic link.
    Create(PathAt),
    Remove(PathAt),
    Rename {
        from: PathAt,
        to: PathAt,
        flags: u32,
    },
    Link {
        from: PathAt,
        to: PathAt,
    },
    Truncate(PathAt),
    SetRights(PathAt),
    /// The argument at `owner_position` is the user, and the next one is the group.
    SetOwner {
        path: PathAt,
        owner_position: usize,
    },
    /// Changes the content of a file, but never waits.
    WriteAt {
        fd: FdNumber,
        change: Change,
    },
    /// `times` is null for the current time, or has the access and the modification time.
    SetTimes {
        path: PathAt,
        times: Address,
        unit: Unit,
    },
}

impl PathCall {
    /// Returns the path that the call creates or changes.
    pub fn path(self) -> Option<PathAt> {
        match self {
            PathCall::Open { path, .. }
            | PathCall::OpenHow { path, .. }
            | PathCall::SetOwner { path, .. }
            | PathCall::SetTimes { path, .. } => Some(path),
            PathCall::Create(path)
            | PathCall::Remove(path)
            | PathCall::Truncate(path)
            | PathCall::SetRights(path) => Some(path),
            PathCall::Rename { to, .. } | PathCall::Link { to, .. } => Some(to),
            PathCall::WriteAt { .. } => None,
        }
    }
}

#[derive(Copy, Clone)]
pub enum SignalCall {
    /// `process` is the id of the receiving process, if the call has one.
    Send {
        process: Option<i32>,
        signal: i32,
    },
    /// Waits for a signal that the set at `mask` lacks. If that is null, the thread's own mask applies.
    Suspend {
        mask: Address,
    },
    Take {
        set: Address,
        info: Address,
        timeout: Timeout,
        set_size: usize,
    },
    /// Creates a signalfd if `fd` is -1, and otherwise changes its set.
    Signalfd {
        fd: FdNumber,
        set: Address,
        flags: i32,
    },
    /// Sets the action for the signal that a read of the cycle counter raises, unless `new` is null.
    SetCounterAction {
        new: Address,
    },
    /// Asks the kernel for a signal whenever something happens to a descriptor.
    AskForIoSignals,
}

#[derive(Copy, Clone)]
pub enum ChildWait {
    Wait4 { id: i32, status: Address, options: i32, usage: Address },
    Waitid { kind: u32, id: i32, info: Address, options: i32, usage: Address },
}

/// A call that waits for a lock, a semaphore or a message queue.
#[derive(Copy, Clone)]
pub enum LockCall {
    Flock {
        fd: FdNumber,
        operation: i32,
    },
    /// `command` is the form of the command that does not wait.
    Record {
        fd: FdNumber,
        command: i32,
        lock: Address,
    },
    Semaphore {
        id: i32,
        operations: Address,
        count: usize,
        timeout: Timeout,
    },
    Send {
        id: i32,
        message: Address,
        size: usize,
        flags: i32,
    },
    Receive {
        id: i32,
        message: Address,
        size: usize,
        kind: i64,
        flags: i32,
    },
    /// Uses a POSIX message queue. `priority` is a number for a send, and an address for a receive.
    Queue {
        direction: Direction,
        fd: FdNumber,
        message: Address,
        size: usize,
        priority: u64,
        deadline: Address,
    },
}

/// A call that asks about the machine.
#[derive(Copy, Clone)]
pub enum MachineCall {
    Random { buffer: Address, length: usize },
    GetAffinity { size: u32, mask: Address },
    SetAffinity,
    Processor { cpu: Address, node: Address },
    Sysinfo(Address),
    Usage { who: i32, result: Address },
    Times(Address),
}

/// A call that reads or changes the user or the groups of its process.
#[derive(Copy, Clone)]
pub enum IdentityCall {
    GetReal(Of),
    GetEffective(Of),
    /// Writes the real, the effective and the saved id to these addresses.
    GetEach(Of, [Address; 3]),
    Set(Of, u32),
    SetRealAndEffective {
        of: Of,
        real: u32,
        effective: u32,
    },
    SetEach(Of, Ids),
    /// `setfsuid` or `setfsgid`, which returns the previous id.
    SetForFiles(Of),
    GetGroups {
        room: i32,
        list: Address,
    },
    SetGroups {
        count: i32,
        list: Address,
    },
}

/// How [`PathCall::WriteAt`] changes its file.
#[derive(Copy, Clone)]
pub enum Change {
    Bytes {
        buffers: Buffers,
        position: u64,
    },
    /// A write that can ask for a sync by its flags.
    Flagged,
    Length,
}

/// A call that makes writes durable.
#[derive(Copy, Clone)]
pub enum SyncCall {
    File(FdNumber),
    Mapping { address: Address, length: u64 },
    All,
}
