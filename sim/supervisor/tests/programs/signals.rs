//! Signals, their masks, and stopped processes.

use crate::*;

#[test]
fn sigtimedwait_times_out_or_gets_a_signal() {
    let code = "
        signal.pthread_sigmask(signal.SIG_BLOCK, [10])
        fork(lambda: (sleep(8), os.kill(os.getppid(), 10)))
        say(signal.sigtimedwait([10], 5)); say(signal.sigtimedwait([10], 5).si_signo)";
    check(code, "5.0 None; 8.0 10");
}

#[test]
fn a_signalfd_becomes_readable() {
    let code = "
        load_libc(); signal.pthread_sigmask(signal.SIG_BLOCK, [10])
        fd = libc.signalfd(-1, longs(1 << 9), 0)
        fork(lambda: [(sleep(4), os.kill(os.getppid(), 10)) for _ in range(2)])
        say(os.read(fd, 128)[0])
        select.select([fd], [], []); say(os.read(fd, 128)[0], select.select([fd], [], [], 0)[0])";
    check(code, "4.0 10; 8.0 10 []");
}

#[test]
fn waits_apply_their_signal_masks() {
    let code = "
        load_libc(); epoll = select.epoll()
        signal.signal(signal.SIGALRM, lambda *_: None)
        for wait in (
            lambda mask: libc.ppoll(None, 0, longs(5), mask),
            lambda mask: libc.pselect(0, None, None, None, longs(5), mask),
            lambda mask: libc.epoll_pwait(epoll.fileno(), longs(), 1, 5000, mask),
        ):
            signal.pthread_sigmask(signal.SIG_SETMASK, [])
            signal.alarm(1); blocked = wait(longs(1 << 13))
            signal.pthread_sigmask(signal.SIG_SETMASK, [signal.SIGALRM])
            signal.alarm(1); unblocked = wait(longs())
            signal.alarm(1); sleep(2); say(blocked, unblocked, wait(longs()))";
    check(code, "8.0 0 -1 -1; 16.0 0 -1 -1; 24.0 0 -1 -1");
}

#[test]
fn a_stopped_process_runs_only_after_sigcont() {
    let code = "
        child = fork(lambda: (sleep(2), say('child')))
        sleep(1); os.kill(child, signal.SIGSTOP); sleep(9); os.kill(child, signal.SIGCONT); os.wait()
        child = fork(lambda: (os.kill(os.getpid(), signal.SIGSTOP), say('itself')))
        sleep(5); os.kill(child, signal.SIGCONT); os.wait()
        child = fork(signal.pause)
        sleep(1); os.kill(child, signal.SIGSTOP); sleep(1); os.kill(child, signal.SIGKILL); say(os.wait()[1])";
    check(code, "10.0 child; 15.0 itself; 17.0 9");
}

#[test]
fn a_short_stop_does_not_change_a_wait() {
    let code = "
        load_libc()
        for wait in lambda: libc.poll(None, 0, 10000), lambda: libc.nanosleep(longs(10), None):
            child = fork(lambda: say(wait()))
            sleep(1); os.kill(child, signal.SIGSTOP); sleep(1); os.kill(child, signal.SIGCONT); os.wait()";
    check(code, "10.0 0; 20.0 0");
}

#[test]
fn terminate_reaches_a_handler_and_sigwait() {
    for wait in [
        "signal.signal(15, lambda *_: None); signal.pause()",
        "signal.pthread_sigmask(signal.SIG_BLOCK, [15]); signal.sigwait([15])",
    ] {
        let mut run = Run::start(CONFIG, &python(&format!("{wait}; sleep(2); say()")));
        assert_eq!(run.next(5 * SECOND), None);
        run.supervisor.terminate(run.group);
        assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "7.0"));
    }
}

#[test]
fn a_parent_learns_of_a_stop_once() {
    let code = "
        child = fork(lambda: (sleep(3), os.kill(os.getpid(), signal.SIGSTOP)))
        say(os.WSTOPSIG(os.waitpid(child, os.WUNTRACED)[1]), os.waitpid(child, os.WUNTRACED | os.WNOHANG))";
    check(code, "3.0 19 (0, 0)");
}

#[test]
fn a_parent_learns_that_a_child_continues() {
    let code = "
        child = fork(signal.pause); os.kill(child, signal.SIGSTOP)
        stop = os.waitid(os.P_PID, child, os.WSTOPPED); os.kill(child, signal.SIGCONT)
        print(stop.si_code == os.CLD_STOPPED, stop.si_status, os.WIFCONTINUED(os.waitpid(0, os.WCONTINUED)[1]))
        os.kill(child, signal.SIGKILL)";
    check_as_linux(code, "True 19 True");
}

#[test]
fn an_interrupted_select_keeps_the_time_that_is_left() {
    let code = format!(
        "
        load_libc(); left = longs(10); signal.signal(signal.SIGALRM, lambda *_: None)
        signal.setitimer(signal.ITIMER_REAL, 3.5, 3.5)
        while libc.syscall({}, 0, None, None, None, left, None): say(left[0])
        say()",
        libc::SYS_pselect6
    );
    check(&code, "3.5 6; 7.0 3; 10.0");
}

#[test]
fn a_child_reads_its_own_signals_from_an_inherited_signalfd() {
    let code = "
        load_libc(); signal.pthread_sigmask(signal.SIG_BLOCK, [15])
        fd = os.dup(libc.signalfd(-1, longs(1 << 14), 0))
        child = fork(lambda: (select.select([fd], [], []), sleep(1), say(os.read(fd, 128)[0])))
        sleep(2); os.kill(child, 15); say(select.select([fd], [], [], 5)[0])";
    check(code, "3.0 15; 7.0 []");
}

#[test]
fn sigio_ends_a_sleep() {
    let code = "
        import fcntl; reader, writer = os.pipe()
        signal.signal(signal.SIGIO, lambda *_: (say('ready'), os._exit(0)))
        fcntl.fcntl(reader, fcntl.F_SETOWN, os.getpid()); fcntl.fcntl(reader, fcntl.F_SETFL, os.O_ASYNC)
        fork(lambda: (sleep(4), os.write(writer, b'a'), sleep(99))); sleep(50)";
    check(code, "4.0 ready");
}

#[test]
fn a_thread_that_keeps_signalling_itself_lets_others_run() {
    let code = "
        signal.signal(signal.SIGUSR1, signal.SIG_IGN); signal.signal(signal.SIGUSR2, lambda *_: None)
        thread(lambda: [signal.raise_signal(signal.SIGUSR2) for _ in iter(int, 1)])
        sleep(0.001); print('done', flush=True); os._exit(0)";
    check(code, "done");
}
