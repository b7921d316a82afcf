//! What may keep a run from repeating, or from being faithful.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;

pub(crate) const DNS_PORT: u16 = 53;

/// A server that the supervisor has not started.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum OutsideServer {
    /// It is reached over TCP or UDP.
    Internet(SocketAddr),
    /// It has a Unix socket with this name. A name in the abstract namespace begins with `@`.
    Unix(String),
}

/// How a run differs from an exact repeat, or from a run in real time. A thread is given by its description.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Caveat {
    /// A thread has slept in a system call that the supervisor does not handle, and so in real time.
    Unhandled {
        /// The thread.
        thread: String,
        /// The name of the call.
        call: String,
    },
    /// The supervisor has answered a system call with an error.
    Refused {
        /// The name of the call.
        call: String,
        /// The name of the error.
        error: String,
    },
    /// This thread has computed for a long time, and was interrupted.
    Spins(String),
    /// A JVM has used seconds of CPU time to start the jar with this name, and has no class archive. Unlike the run
    /// itself, this depends on the speed of the machine.
    SlowJar(String),
    /// This thread was running when the threads had not all waited for a very long time.
    NeverIdle(String),
    /// A program has reached this server.
    Outside(OutsideServer),
    /// A program has tried to reach this server, although the run is isolated.
    Isolated(OutsideServer),
    /// The memory of this thread cannot be read, so its system calls run in real time.
    Unreadable(String),
    /// The system does not allow switching off address space layout randomization.
    RandomAddresses,
    /// The system does not allow hiding the processor's instructions for random numbers.
    HardwareEntropy,
    /// The system does not allow a PID namespace.
    RealProcessIds,
    /// A program has created a file in this temporary directory, and the system does not allow a mount namespace.
    SharedDirectory(PathBuf),
    /// A command names this path, which is among its private temporary files.
    Private(PathBuf),
    /// A program has used System V IPC or a message queue, and the system does not allow an IPC namespace.
    SharedIpc,
    /// A program has bound a UDP socket. Its port is a real one, which may vary.
    RealUdp,
}

impl fmt::Display for OutsideServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OutsideServer::Internet(address) if address.port() == DNS_PORT => {
                write!(f, "the server at {address}, which looks up the names that are not in /etc/hosts")
            }
            OutsideServer::Internet(address) => write!(f, "the server at {address}"),
            OutsideServer::Unix(name) => write!(f, "the server at the Unix socket {name}"),
        }
    }
}

impl fmt::Display for Caveat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Caveat::Unhandled { thread, call } => {
                write!(
                    f,
                    "{thread} waits in the system call {call}, which is not handled and so runs in real time"
                )
            }
            Caveat::Refused { call, error } => {
                write!(f, "virtual time refuses the system call {call} with {error}")
            }
            Caveat::Spins(thread) => write!(f, "{thread} spins or computes for seconds, and is interrupted"),
            Caveat::SlowJar(jar) => write!(
                f,
                "the start of `java -jar {jar}` is slow: it takes seconds of CPU time, in each run and after each \
                 restart. `trial init` writes a set-up that unpacks the jar and makes a class archive"
            ),
            Caveat::NeverIdle(thread) => {
                write!(f, "{thread} keeps making system calls, and the program never waits")
            }
            Caveat::Outside(server) => write!(f, "the program uses {server}, which runs in real time"),
            Caveat::Isolated(server) => {
                write!(f, "the run is isolated, so the program cannot reach {server}")
            }
            Caveat::Unreadable(thread) => {
                write!(f, "the memory of {thread} cannot be read, so it runs in real time")
            }
            Caveat::RandomAddresses => {
                write!(f, "memory addresses are random, because this system refuses the call `personality`")
            }
            Caveat::HardwareEntropy => write!(
                f,
                "programs may draw random numbers with the instructions `rdrand` and `rdseed`, because this machine \
                 lacks the CPUID faulting that would hide them"
            ),
            Caveat::RealProcessIds => {
                write!(f, "process ids vary, because this system refuses a PID namespace")
            }
            Caveat::SharedDirectory(path) => write!(
                f,
                "the program's files in {} can collide with those of other instances and runs, because this system \
                 refuses a mount namespace",
                path.display()
            ),
            Caveat::Private(path) => write!(
                f,
                "what the command writes to {} is private to each instance, and is removed after the run",
                path.display()
            ),
            Caveat::SharedIpc => write!(
                f,
                "the program's System V shared memory, semaphores and message queues can collide with others and stay \
                 behind, because this system refuses an IPC namespace"
            ),
            Caveat::RealUdp => {
                write!(f, "the program binds a UDP port, which it shares with the whole machine")
            }
        }
    }
}
