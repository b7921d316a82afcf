//! Programs that cannot run in virtual time, and systems that refuse calls.

use crate::*;
use seccompiler::{BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition};
use seccompiler::{SeccompFilter, SeccompRule, TargetArch};

#[test]
fn a_spinning_thread_is_named_and_others_run() {
    let mut run = Run::start(CONFIG, &shell("while :; do :; done & sleep 0.1; echo done"));
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "done"));
    assert_eq!(run.caveats(), [Caveat::Spins("a thread of `sh`".into())]);
}

#[test]
fn an_unhandled_call_is_named_and_others_run() {
    let code = "cd $FOLDER; mkfifo pipe; (sleep 1; echo done > pipe) & read line < pipe; echo $line";
    let mut run = Run::start(CONFIG, &shell(code));
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "done"));
    assert!(matches!(&run.caveats()[..], [Caveat::Unhandled { call, .. }] if call == "`openat`"));
}

#[test]
fn a_program_is_stuck_only_without_a_timeout() {
    let mut run = Run::start(CONFIG, &python("sleep(10); os.read(os.pipe()[0], 1)"));
    assert_eq!((run.next(5 * SECOND), run.supervisor.stuck_since().is_some()), (None, false));
    assert_eq!((run.next(20 * SECOND), run.supervisor.stuck_since().is_some()), (None, true));
}

/// Makes the calls fail in this thread and its children that a container may refuse.
fn refuse_as_a_container() {
    let flag = libc::CLONE_NEWPID as u64;
    let has_flag =
        SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::MaskedEq(flag), flag).unwrap();
    let calls = [libc::SYS_personality, libc::SYS_pidfd_getfd, libc::SYS_unshare, libc::SYS_close_range];
    let clone = (libc::SYS_clone, vec![SeccompRule::new(vec![has_flag]).unwrap()]);
    let rules = calls.into_iter().map(|call| (call, Vec::new())).chain([clone]).collect();
    let refusal = SeccompAction::Errno(libc::EPERM as u32);
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, refusal, TargetArch::x86_64).unwrap();
    seccompiler::apply_filter(&BpfProgram::try_from(filter).unwrap()).unwrap();
}

#[test]
fn programs_run_in_a_container() {
    let test = || {
        refuse_as_a_container();
        // Unlike most descriptors, a duplicate stays open in a new program.
        let _inheritable = nix::unistd::dup(std::io::stderr()).unwrap();
        let mut run = Run::start(CONFIG, &shell("(sleep 60; date +%s) | cat; ls /proc/self/fd"));
        assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "1700000060; 0; 1; 2; 3"));
        let caveats: Vec<_> = run.supervisor.caveats().collect();
        assert_eq!(caveats, [&Caveat::RandomAddresses, &Caveat::RealProcessIds]);
    };
    std::thread::spawn(test).join().unwrap();
}

#[test]
#[ignore = "takes 17 s of CPU time"]
fn a_thread_that_spins_between_its_calls_is_named_too() {
    let code = "
        while time.monotonic() < began + 4: sum(range(1000000)); os.sched_yield()";
    let mut run = Run::start(CONFIG, &python(code));
    assert_eq!(run.finish(), Exit::Code(0));
    assert!(matches!(run.caveats()[..], [Caveat::Spins(_)]));
}

#[test]
fn a_thread_that_polls_without_waiting_and_wakes_another_is_slowed_down() {
    let code = "
        import select, threading
        turns, polls = threading.Semaphore(0), 0
        threading.Thread(target=lambda: [turns.acquire() for _ in iter(int, 1)], daemon=True).start()
        while time.monotonic() < began + 20:
            select.select([], [], [], 0); polls += 1
            if polls % 20 == 0: turns.release()
        print(polls < 10000)";
    let mut run = Run::start(CONFIG, &python(code));
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "True"));
    assert_eq!(run.caveats(), []);
}
