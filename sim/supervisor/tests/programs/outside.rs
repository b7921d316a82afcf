//! Connections to servers that the tests start outside the run.

use crate::*;
use std::io::{Read, Write};
use std::net::{TcpListener, UdpSocket};
use std::os::unix::net::UnixListener;

const ISOLATED: Config = Config { is_isolated: true, ..CONFIG };

/// Checks that a program gets the answer of a real server, which first reads `request` bytes.
fn check_outside(request: usize, code: &str) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        let mut peer = listener.accept().unwrap().0;
        peer.read_exact(&mut vec![0; request]).unwrap();
        std::thread::sleep(std::time::Duration::from_millis(100));
        peer.write_all(b"pong").unwrap();
    });
    let mut run = Run::start(CONFIG, &python(&code.replace("PORT", &address.port().to_string())));
    assert_eq!(run.next(LIMIT), Some(Event::Outside(OutsideServer::Internet(address))));
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "b'pong'"));
    assert_eq!(run.caveats(), [Caveat::Outside(OutsideServer::Internet(address))]);
}

#[test]
fn a_server_outside_has_time_to_answer() {
    let code = "
        client = socket.socket(); client.settimeout(5); client.connect(('127.0.0.1', PORT))
        client.send(b'ping'); print(client.recv(4))";
    check_outside(4, code);
}

#[test]
fn a_server_outside_may_speak_first() {
    let code = "
        client = socket.socket(); client.connect(('127.0.0.1', PORT)); client.settimeout(5)
        print(client.recv(4))";
    check_outside(0, code);
}

#[test]
fn epoll_keeps_a_registration_for_a_server_outside() {
    let code = "
        client, epoll = socket.socket(), select.epoll()
        epoll.register(client, select.EPOLLIN); client.connect(('127.0.0.1', PORT)); client.send(b'ping')
        assert epoll.poll(5) == [(client.fileno(), select.EPOLLIN)]
        print(client.recv(4))";
    check_outside(4, code);
}

#[test]
fn a_refused_socket_can_connect_later() {
    // Nothing outside can listen on a port that a connection has.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let reserved = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let code = "
        address, client, listener = ('127.0.0.1', PORT), socket.socket(), socket.socket()
        thread(lambda: (sleep(2.5), listener.bind(address), listener.listen(), accept(listener)[0].send(b'a')))
        while client.connect_ex(address): sleep(1)
        say(client.recv(1))";
    check(&code.replace("PORT", &reserved.local_addr().unwrap().port().to_string()), "3.0 b'a'");
}

#[test]
fn an_isolated_run_reaches_no_server_outside() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("socket");
    let tcp = TcpListener::bind("127.0.0.1:0").unwrap();
    let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
    let unix = UnixListener::bind(&path).unwrap();
    let addresses = [tcp.local_addr().unwrap(), udp.local_addr().unwrap()];
    let code = format!(
        "
        datagram, address = socket.socket(type=socket.SOCK_DGRAM), ('127.0.0.1', {1})
        say(code_of(connected, {0}), code_of(socket.socket(socket.AF_UNIX).connect, {path:?}))
        say(code_of(datagram.sendto, b'a', address), code_of(datagram.sendmsg, [b'a'], [], 0, address))
        say(code_of(datagram.connect, address))",
        addresses[0].port(),
        addresses[1].port()
    );
    let mut run = Run::start(ISOLATED, &python(&code));
    assert_eq!(run.finish(), Exit::Code(0));
    assert_eq!(run.output.matches("ECONNREFUSED").count(), 5, "{}", run.output);
    for server in addresses
        .map(OutsideServer::Internet)
        .into_iter()
        .chain([OutsideServer::Unix(path.display().to_string())])
    {
        assert!(run.caveats().contains(&Caveat::Isolated(server)));
    }
    tcp.set_nonblocking(true).and(udp.set_nonblocking(true)).and(unix.set_nonblocking(true)).unwrap();
    assert!(tcp.accept().is_err() && udp.recv(&mut [0]).is_err() && unix.accept().is_err());
}

#[test]
fn an_isolated_run_reaches_its_own_servers() {
    let code = "
        client, server = pair(); client.send(b'tcp'); say(server.recv(9))
        for name in os.environ['FOLDER'] + '/socket', '':
            listener = socket.socket(socket.AF_UNIX); listener.bind(name); listener.listen()
            say(socket.socket(socket.AF_UNIX).connect(listener.getsockname()))
        client, server = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(2)]
        server.bind(('127.0.0.1', 0)); client.sendto(b'', server.getsockname())
        server.sendto(b'udp', server.recvfrom(9)[1]); say(client.recv(9))";
    assert_eq!(twice(ISOLATED, &python(code)), "0.0 b'tcp'; 0.0 None; 0.0 None; 0.0 b'udp'");
}
