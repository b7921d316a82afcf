//! What a TCP socket on loopback does on Linux, and a Unix socket does not. Each program also runs without a
//! supervisor.

use crate::*;

#[test]
fn the_first_write_after_the_peers_close_succeeds() {
    let code = "
        client, server = pair(); server.close()
        print(client.recv(1), client.send(b'a'), code_of(client.send, b'b'), client.recv(1))";
    check_as_linux(code, "b'' 1 EPIPE b''");
}

#[test]
fn closing_with_unread_bytes_or_without_lingering_resets() {
    let code = "
        for use in lambda client: client.recv(1), lambda client: client.send(b'a'):
            client, server = pair(); client.send(b'a'); server.close(); print(code_of(use, client))
        client, server = pair()
        server.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, (1).to_bytes(8, 'little')); server.close()
        print(code_of(client.recv, 1))";
    check_as_linux(code, "ECONNRESET; ECONNRESET; ECONNRESET");
}

#[test]
fn a_half_closed_connection_still_receives() {
    let code = "
        client, server = pair(); client.send(b'a'); client.shutdown(socket.SHUT_WR)
        print(server.recv(9), server.recv(9), server.send(b'b'), server.send(b'c'), server.close())
        print(client.recv(9, socket.MSG_WAITALL), client.recv(9))";
    check_as_linux(code, "b'a' b'' 1 1 None; b'bc' b''");
}

#[test]
fn thousands_of_small_writes_need_no_reader() {
    let code = "
        client, server = pair()
        for _ in range(2000): client.send(b'a' * 20)
        print(len(server.recv(40000, socket.MSG_WAITALL)))";
    check_as_linux(code, "40000");
}

#[test]
fn a_writer_waits_for_a_slow_reader_and_loses_nothing() {
    let code = "
        listener, data = listening(), bytes(range(251)) * 40000
        child = fork(lambda: connected(listener.getsockname()[1]).sendall(data))
        server = accept(listener)[0]; sleep(0.2)
        print(os.waitpid(child, os.WNOHANG)[0], server.recv(len(data) + 1, socket.MSG_WAITALL) == data)";
    assert_eq!(twice(CONFIG, &python(code)), "0 True");
}

#[test]
fn an_address_and_a_port_are_bound_together() {
    let code = "
        first = listening(); port = first.getsockname()[1]; second = listening(port, '127.0.0.2')
        client = connected(port, '127.0.0.2')
        print(select.select([first, second], [], [], 5)[0] == [second], code_of(listening, port, '0.0.0.0'))";
    check_as_linux(code, "True EADDRINUSE");
}

#[test]
fn a_connect_that_does_not_wait_is_in_progress() {
    let code = "
        listener, deaf = listening(), socket.socket(); deaf.bind(('127.0.0.1', 0))
        for target in listener, deaf:
            client = socket.socket(); client.setblocking(False)
            print(code_of(client.connect, target.getsockname()), len(select.select([], [client], [], 5)[1]))
            print(client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR))
        client = socket.socket(); client.setblocking(False)
        print(*[code_of(client.connect, listener.getsockname()) for _ in range(3)])";
    let refused = libc::ECONNREFUSED;
    check_as_linux(code, &format!("EINPROGRESS 1; 0; EINPROGRESS 1; {refused}; EINPROGRESS None EISCONN"));
}

#[test]
fn options_are_checked_read_back_and_inherited() {
    let code = "
        listener, TCP = listening(), socket.IPPROTO_TCP
        print(listener.getsockopt(TCP, socket.TCP_NODELAY), code_of(listener.setsockopt, TCP, socket.TCP_KEEPCNT, 0))
        listener.setsockopt(TCP, socket.TCP_KEEPIDLE, 77); listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        client = connected(listener.getsockname()[1]); server = accept(listener)[0]
        print(server.getsockopt(TCP, socket.TCP_KEEPIDLE), listener.getsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT))
        print(server.getsockopt(TCP, socket.TCP_INFO, 1))";
    check_as_linux(code, r"0 EINVAL; 77 1; b'\x01'");
}

#[test]
fn a_socket_without_a_connection_says_so() {
    let code = "
        one = socket.socket()
        print(code_of(one.recv, 1), code_of(one.send, b'a'), code_of(one.shutdown, 2), code_of(one.getpeername))";
    check_as_linux(code, "ENOTCONN EPIPE ENOTCONN ENOTCONN");
}

#[test]
fn bytes_between_processes_take_a_time_that_the_seed_chooses() {
    let code = "
        listener = listening()
        def echo():
            client = connected(listener.getsockname()[1])
            while client.send(client.recv(1)): pass
        fork(echo); server = accept(listener)[0]; start = time.monotonic_ns()
        for _ in range(100): server.send(b'a'); server.recv(1)
        print((time.monotonic_ns() - start) // 100_000)";
    let times: Vec<u32> =
        (0..3).map(|seed| twice(Config { seed, ..CONFIG }, &python(code)).parse().unwrap()).collect();
    assert!(times.iter().all(|micros| (20..250).contains(micros)), "{times:?}");
    assert!(times.iter().any(|micros| *micros != times[0]), "{times:?}");
}

#[test]
fn the_first_write_after_the_owners_close_succeeds() {
    let code = "client = connected(9092); sleep(2); say(client.send(b'a'), code_of(client.send, b'b'))";
    let mut run = Run::start(CONFIG, &python(code));
    run.supervisor.listen(crate::loopback(9092));
    let Some(Event::Connected { connection, .. }) = run.next(LIMIT) else { panic!("{}", run.output) };
    run.supervisor.close(connection);
    assert_eq!(run.next(LIMIT), Some(Event::Exited(run.group, Exit::Code(0))));
    assert_eq!(run.lines(), "2.0 1 EPIPE");
}

#[test]
fn an_epoll_that_reports_only_changes_reports_the_end_of_a_connect() {
    let code = "
        listener, deaf = listening(), socket.socket(); deaf.bind(('127.0.0.1', 0))
        for target in listener, deaf:
            client, epoll, poll = socket.socket(), select.epoll(), select.poll(); client.setblocking(False)
            epoll.register(client, select.EPOLLOUT | select.EPOLLET); poll.register(client); epoll.poll(0)
            client.connect_ex(target.getsockname()); print(len(epoll.poll(5)), bool(poll.poll(0)[0][1] & select.POLLERR))";
    check_as_linux(code, "1 False; 1 True");
}

#[test]
fn a_listener_passes_on_its_timeout_and_can_be_shut_down() {
    let code = "
        listener = listening(); timeout = (1).to_bytes(16, 'little')
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, timeout); client = connected(listener.getsockname()[1])
        print(accept(listener)[0].getsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, 16) == timeout)
        listener.setblocking(False); listener.shutdown(socket.SHUT_RDWR); print(code_of(listener._accept))";
    check_as_linux(code, "True; EINVAL");
}

#[test]
fn a_reset_is_seen_after_a_half_close_and_before_accept() {
    let code = "
        client, server = pair(); server.send(b'a'); client.shutdown(socket.SHUT_WR); client.close()
        print(code_of(server.send, b'a'), code_of(server.getpeername))
        client, server = pair(); client.send(b'a'); client.shutdown(socket.SHUT_WR); server.close()
        print(code_of(client.recv, 1))
        listener = listening(); client = connected(listener.getsockname()[1])
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, (1).to_bytes(8, 'little')); client.close()
        print(code_of(accept(listener)[0].recv, 1))";
    check_as_linux(code, "EPIPE ENOTCONN; ECONNRESET; ECONNRESET");
}

#[test]
fn a_message_has_no_address_and_a_peek_can_wait_for_all() {
    let code = "
        client, server = pair(); client.sendmsg([b'a'], [], 0, client.getpeername())
        thread(lambda: (sleep(0.1), server.send(b'b'), sleep(0.1), client.send(b'c')))
        print(server.recv(2, socket.MSG_PEEK | socket.MSG_WAITALL), client.recvmsg(1, 0, socket.MSG_DONTWAIT))";
    check_as_linux(code, "b'ac' (b'b', [], 0, None)");
}
