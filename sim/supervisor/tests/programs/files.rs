//! Locks, semaphores, pipes, the times of files, and procfs.

use crate::*;

#[test]
fn file_locks_are_awaited() {
    let code = "
        import fcntl
        for lock in fcntl.flock, fcntl.lockf:
            take = lambda: lock(os.open(os.environ['FOLDER'] + '/' + lock.__name__, os.O_CREAT | os.O_RDWR), 2)
            fork(lambda: (take(), sleep(20)))
            sleep(1); take(); say()";
    check(code, "20.0; 40.0");
}

#[test]
fn a_system_v_semaphore_is_awaited() {
    let code = "
        load_libc(); id = libc.semget(0, 1, 0o600)
        change = lambda by: (ctypes.c_short * 3)(0, by, 0)
        fork(lambda: (sleep(7), libc.semop(id, change(1), 1)))
        say(libc.semtimedop(id, change(-1), 1, longs(3))); say(libc.semop(id, change(-1), 1))
        libc.semctl(id, 0, 0)";
    check(code, "3.0 -1; 7.0 0");
}

#[test]
fn a_large_write_waits_for_its_reader() {
    let code = "
        data = bytes(range(251)) * 8000
        for reader, writer in os.pipe(), [one.detach() for one in socket.socketpair()]:
            fork(lambda: (os.close(writer), sleep(5), say(open(reader, 'rb').read() == data)))
            written = os.write(writer, data); os.close(writer); os.wait(); say(written)";
    check(code, "5.0 True; 5.0 2008000; 10.0 True; 10.0 2008000");
}

#[test]
fn a_pipeline_ends_when_its_reader_does() {
    assert_eq!(twice(CONFIG, &shell("yes | head -c 300000 | (sleep 5; wc -c)")), "300000");
}

#[test]
fn files_have_virtual_times() {
    let code = "cd $FOLDER; sleep 10; echo > a; sleep 10; echo > b; sleep 10; stat -c %Y a b; echo >> a; stat -c %Y a";
    assert_eq!(twice(CONFIG, &shell(code)), "1700000010; 1700000020; 1700000030");
}

#[test]
fn procfs_shows_a_virtual_machine() {
    let code = "sleep 50; cd /proc; cat uptime loadavg sys/kernel/random/uuid; head -1 meminfo; nproc";
    let output = twice(CONFIG, &shell(code));
    assert!(output.starts_with("1050.00 1050.00; 0.00 0.00 0.00"), "{output}");
    assert!(output.ends_with("MemTotal: 8388608 kB; 1"), "{output}");
}

#[test]
fn every_change_of_a_file_has_its_time() {
    let code = "
        os.chdir(os.environ['FOLDER']); os.mkdir('folder'); os.mkdir('emptied'); os.symlink('a', 'emptied/link')
        files = [os.open(name, os.O_CREAT | os.O_RDWR) for name in 'abcde']
        for change in (
            lambda: os.pwrite(files[1], b'a', 0), lambda: os.ftruncate(files[2], 9), lambda: open('d', 'w'),
            lambda: os.utime('e'), lambda: os.rename('a', 'folder/a'), lambda: os.unlink('emptied/link'),
        ): sleep(10); change()
        sleep(10); age = lambda time_of_file: round(time.time() - time_of_file)
        print(*[age(os.stat(name).st_mtime) for name in ('folder/a', *'bcde', 'folder', 'emptied')])
        print(age(os.stat('folder/a').st_ctime))";
    check(code, "70 60 50 40 30 20 10; 20");
}

#[test]
fn opening_a_fifo_waits_for_its_other_end() {
    let code = "
        cd $FOLDER; mkfifo pipe
        (sleep 60; echo first > pipe) & cat pipe; date +%s
        (sleep 60; cat pipe) & echo second > pipe; wait; date +%s";
    assert_eq!(twice(CONFIG, &shell(code)), "first; 1700000060; second; 1700000120");
    let code = "
        name = os.environ['FOLDER'] + '/pipe'; os.mkfifo(name)
        fork(lambda: (sleep(3), os.open(name, os.O_WRONLY), sleep(4)))
        reader = os.open(name, os.O_RDONLY); say(); say(os.read(reader, 1))
        signal.signal(signal.SIGALRM, lambda *_: (say('alarm'), os._exit(0))); signal.alarm(5); os.open(name, os.O_RDONLY)";
    check(code, "3.0; 7.0 b''; 12.0 alarm");
}

#[test]
fn a_writer_that_waits_for_a_fifo_counts_as_soon_as_a_reader_opens_it() {
    let code = "
        name, opened = os.environ['FOLDER'] + '/pipe', []; os.mkfifo(name)
        thread(lambda: opened.append(os.open(name, os.O_WRONLY))); sleep(0.2)
        reader = os.open(name, os.O_NONBLOCK); print(code_of(os.read, reader, 1)); os.close(reader)
        sleep(0.2); print(len(opened))";
    check(code, "EAGAIN; 1");
}

#[test]
fn a_pipe_takes_its_whole_capacity_and_only_at_its_end_for_writing() {
    let code = "
        import fcntl; reader, writer = os.pipe(); size = fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)
        print(sum(os.write(writer, b'a' * 1024) for _ in range(size // 1024)) == size)
        print(code_of(os.write, reader, b'a'), code_of(os.read, writer, 1))";
    check_as_linux(code, "True; EBADF EBADF");
}

#[test]
fn a_deadlock_of_record_locks_is_reported() {
    let code = "
        import fcntl; file = os.open(os.environ['FOLDER'] + '/locks', os.O_CREAT | os.O_RDWR)
        lock = lambda byte: fcntl.lockf(file, fcntl.LOCK_EX, 1, byte)
        lock(0); fork(lambda: (lock(1), lock(0))); sleep(1); say(code_of(lock, 1))";
    check(code, "1.0 EDEADLOCK");
}

#[test]
fn a_message_queue_is_awaited() {
    let code = "
        load_libc(); name = b'/supervisor-test-%d' % os.getpid()
        queue = libc.mq_open(name, os.O_CREAT | os.O_RDWR, 0o600, longs(0, 1, 8)); libc.mq_unlink(name)
        receive = lambda seconds: libc.mq_timedreceive(queue, longs(), 8, None, longs(int(time.time()) + seconds))
        fork(lambda: (sleep(7), libc.mq_send(queue, b'abc', 3, 0)))
        say(receive(5)); say(receive(5))";
    check(code, "5.0 -1; 7.0 3");
}

#[test]
fn a_time_that_a_program_sets_is_kept() {
    let code = "cd $FOLDER; touch -d @1000 a; touch -d @8000000000 b; stat -c %Y a b";
    assert_eq!(twice(CONFIG, &shell(code)), "1000; 8000000000");
}

#[test]
fn a_file_that_is_copied_to_the_output_is_reported() {
    assert_eq!(twice(CONFIG, &shell("cd $FOLDER; echo text > a; cat a")), "text");
}

#[test]
fn sendfile_waits_for_its_reader() {
    let code = "
        file, (reader, writer), sent = memory_file('file'), socket.socketpair(), 0
        os.ftruncate(file, 2000000)
        fork(lambda: (sleep(5), say(len(reader.recv(2000000, socket.MSG_WAITALL)))))
        while sent < 2000000: sent += os.sendfile(writer.fileno(), file, sent, 2000000)
        os.wait()";
    check(code, "5.0 2000000");
}

#[test]
fn a_file_of_procfs_can_be_read_again() {
    let code = "
        file = os.open('/proc/meminfo', os.O_RDONLY)
        first = os.read(file, 8); os.read(file, 4096); os.lseek(file, 0, 0)
        say(first, os.read(file, 17))";
    check(code, "0.0 b'MemTotal' b'MemTotal: 8388608'");
}
