//! The ports and the temporary files of containers.

use crate::*;
use std::fs;
use std::path::Path;

/// Answers each connection to the port 8080 with the number of its container.
const SERVER: &str = "
        listener = listening(8080)
        thread(lambda: [accept(listener)[0].send(os.environ['CONTAINER'].encode()) for _ in range(99)])";

#[test]
fn containers_bind_one_port_and_are_reached_in_turn() {
    let server = python(&format!(
        "{SERVER}; sleep(1); say(connected(8080).recv(1), connected(8080).recv(1)); sleep(99)"
    ));
    let mut run = Run::start(CONFIG, &server);
    assert_eq!(run.next(SECOND / 2), None);
    let second = run.add(2, &server);
    run.add(3, &python("for _ in range(2): sleep(2); say(*[connected(8080).recv(1) for _ in range(3)])"));
    assert_eq!(run.next(3 * SECOND), None);
    run.supervisor.kill(second);
    assert_eq!(run.finish(), Exit::Code(0));
    // Until it listens again, a container's own port leads to no other.
    run.add(2, &python("say(code_of(connected, 8080))"));
    assert_eq!(run.finish(), Exit::Code(0));
    assert_eq!(
        run.lines(),
        "1.0 b'1' b'1'; 1.0 b'2' b'2'; 2.0 b'1' b'2' b'1'; 4.0 b'1' b'1' b'1'; 0.0 ECONNREFUSED"
    );
}

#[test]
fn a_relayed_port_leads_through_the_owner_and_never_to_the_machine() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let client = format!(
        "say(code_of(connected, {port})); sleep(2); own = connected({port}); own.send(b'a'); own.shutdown(1)
        say(own.recv(9), own.recv(9)); sleep(2); say(code_of(connected, {port}))"
    );
    let mut run = Run::start(CONFIG, &python(&client));
    run.supervisor.relay(crate::loopback(port), true);
    let server = format!(
        "sleep(1); listener = listening({port}); own = accept(listener)[0]; say(own.recv(9), own.recv(9))
        own.send(b'c'); own.close(); sleep(99)"
    );
    let group = run.add(2, &python(&server));
    assert!(!run.supervisor.is_listening(group, port));
    assert!(matches!(run.next(LIMIT), Some(Event::Refused { address, .. }) if address.port() == port));
    let Some(Event::Relayed { client: (client, _), server: (server, callee), .. }) = run.next(LIMIT) else {
        panic!("{}", run.output)
    };
    assert!(callee == group && run.supervisor.is_listening(group, port));
    assert_eq!(run.next(LIMIT), Some(Event::Received(client, b"a".into())));
    assert_eq!((run.next(LIMIT), run.supervisor.is_closed(client)), (Some(Event::Closed(client)), false));
    run.supervisor.send(server, [&b"b"[..]]);
    run.supervisor.finish(server);
    assert_eq!(run.next(LIMIT), Some(Event::Received(server, b"c".into())));
    assert_eq!((run.next(LIMIT), run.supervisor.is_closed(server)), (Some(Event::Closed(server)), true));
    run.supervisor.send(client, [&b"d"[..]]);
    run.supervisor.close_when_sent(client);
    run.supervisor.relay(crate::loopback(port), false);
    assert!(matches!(run.next(LIMIT), Some(Event::Refused { address, .. }) if address.port() == port));
    assert_eq!(run.finish(), Exit::Code(0));
    assert_eq!(run.lines(), "0.0 ECONNREFUSED; 2.0 b'b' b''; 2.0 b'd' b''; 4.0 ECONNREFUSED");
}

#[test]
fn containers_bind_one_udp_port_even_if_the_machine_has_it() {
    let taken = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let code = "
        address, (client, server, other) = ('127.0.0.1', PORT), [socket.socket(type=socket.SOCK_DGRAM) for _ in range(3)]
        server.bind(address); sleep(int(os.environ['CONTAINER']))
        client.sendto(os.environ['CONTAINER'].encode(), address); server.sendto(*server.recvfrom(1))
        data, sender = client.recvfrom(1)
        say(data, sender == server.getsockname() == address, code_of(other.bind, address))";
    let words = python(&code.replace("PORT", &taken.local_addr().unwrap().port().to_string()));
    let mut run = Run::start(CONFIG, &words);
    run.add(2, &words);
    assert_eq!([run.finish(), run.finish()], [Exit::Code(0); 2], "{}", run.output);
    assert_eq!(run.lines(), "1.0 b'1' True EADDRINUSE; 2.0 b'2' True EADDRINUSE");
}

/// Returns a name for a temporary file that no other test uses.
fn unique(purpose: &str) -> String {
    format!("supervisor-test-{}-{purpose}", std::process::id())
}

#[test]
fn temporary_files_are_private_and_outlast_a_restart() {
    let name = unique("private");
    let script = shell(&format!(
        "for f in /tmp/{name} /dev/shm/{name}; do echo $CONTAINER >>$f; echo $(cat $f); done"
    ));
    let mut run = Run::start(CONFIG, &script);
    if !run.has_namespaces() {
        return eprintln!("not tested: this system refuses namespaces");
    }
    for container in [2, 1] {
        assert_eq!(run.finish(), Exit::Code(0), "{}", run.output);
        run.add(container, &script);
    }
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "1; 1; 2; 2; 1 1; 1"));
    assert!(!Path::new("/tmp").join(&name).exists() && !Path::new("/dev/shm").join(&name).exists());
}

#[test]
fn existing_folders_and_files_stay_real() {
    let [kept, removed] = [(); 2].map(|()| tempfile::tempdir_in("/tmp").unwrap());
    let [appended, replaced] = [(); 2].map(|()| tempfile::NamedTempFile::new_in("/tmp").unwrap());
    let code = format!(
        "
        import shutil
        def temporary(name):
            open(name, 'w').write('new'); return name
        os.rename(temporary('/tmp/{0}'), {kept:?} + '/renamed'); os.link(temporary('/tmp/{0}'), {kept:?} + '/linked')
        os.replace('/tmp/{0}', {replaced:?}); open({appended:?}, 'a').write('more')
        temporary({removed:?} + '/file'); shutil.rmtree({removed:?})
        say(os.path.exists({removed:?}), open({replaced:?}).read())",
        unique("moved"),
        kept = kept.path(),
        removed = removed.path(),
        appended = appended.path(),
        replaced = replaced.path(),
    );
    assert_eq!(once(CONFIG, &python(&code)).0, "0.0 False new");
    let files = [&kept.path().join("renamed"), &kept.path().join("linked"), replaced.path(), appended.path()];
    assert_eq!(files.map(|file| fs::read_to_string(file).unwrap()), ["new", "new", "new", "more"]);
    assert!(!removed.path().exists());
}

#[test]
fn what_a_program_moves_among_its_temporary_files_or_puts_in_the_place_of_the_users_is_kept() {
    let path = |name: &str| Path::new("/tmp").join(unique(name));
    fs::create_dir(path("rotated")).unwrap();
    for name in ["rotated/stashed", "rotated/log", "recreated", "linked"] {
        fs::write(path(name), name).unwrap();
    }
    fs::hard_link(path("linked"), path("rotated/snapshot")).unwrap();
    let code = format!(
        "
        at = lambda name: {:?} + name
        os.mkdir(at('stash')); os.rename(at('rotated/stashed'), at('stash/file')); os.rename(at('rotated'), at('old'))
        os.unlink(at('recreated')); open(at('recreated'), 'w').write('new')
        os.rename(at('old/snapshot'), at('linked')); open(at('new'), 'w').write('new'); os.rename(at('new'), at('linked'))",
        path("")
    );
    once(CONFIG, &python(&code));
    let kept = ["stash/file", "old/log", "old/snapshot", "recreated", "linked"];
    let contents = kept.map(|name| fs::read_to_string(path(name)).unwrap_or_default());
    for name in ["stash", "old", "rotated", "recreated", "linked"] {
        fs::remove_dir_all(path(name)).or_else(|_| fs::remove_file(path(name))).ok();
    }
    // Without namespaces, the two new files are temporary ones that the run has created.
    assert_eq!(contents[..3], ["rotated/stashed", "rotated/log", "linked"]);
    if Run::start(CONFIG, &shell(":")).has_namespaces() {
        assert_eq!(contents[3..], ["new", "new"]);
    }
}

#[test]
fn the_directory_of_the_run_has_its_alias() {
    let mut run = Run::start(CONFIG, &shell(":"));
    let Some(alias) = run.supervisor.alias_of_directory().map(Path::to_owned) else {
        return eprintln!("not tested: this system refuses namespaces");
    };
    run.add(2, &shell(&format!("echo text >{}/file", alias.display())));
    assert_eq!([run.finish(), run.finish()], [Exit::Code(0); 2]);
    assert_eq!(fs::read_to_string(run.directory.path().join("file")).unwrap(), "text\n");
    assert!(!alias.exists());
}

#[test]
fn system_v_keys_are_private() {
    let code =
        "load_libc(); id = libc.semget(0x7472, 1, 0o3600); sleep(1); say(id >= 0); libc.semctl(id, 0, 0)";
    let mut run = Run::start(CONFIG, &python(code));
    if !run.has_namespaces() {
        return eprintln!("not tested: this system refuses namespaces");
    }
    run.add(2, &python(code));
    assert_eq!([run.finish(), run.finish()], [Exit::Code(0); 2]);
    assert_eq!(run.lines(), "1.0 True; 1.0 True");
}

#[test]
fn without_namespaces_only_what_the_run_has_created_is_removed_and_the_rest_is_named() {
    let existing = tempfile::tempdir().unwrap();
    let [file, folder, used] = ["file", "folder", "used"].map(|name| Path::new("/tmp").join(unique(name)));
    let script = format!(
        "touch {file:?} $TMPDIR/own $TMPDIR/{existing:?}/kept; mkdir -p {folder:?}.new/inner {used:?}
        touch {folder:?}.new/inner/file; mv {folder:?}.new {folder:?}",
        existing = existing.path().file_name().unwrap(),
    );
    without_namespaces(|| {
        let mut run = Run::start(CONFIG, &shell(&script));
        assert_eq!(run.finish(), Exit::Code(0), "{}", run.output);
        assert!(run.supervisor.caveats().any(|caveat| *caveat == Caveat::SharedDirectory("/tmp".into())));
        assert!(file.exists() && !std::env::temp_dir().join("own").exists());
        fs::write(used.join("of another process"), "").unwrap();
    });
    assert!(!file.exists() && !folder.exists() && existing.path().join("kept").exists());
    assert_eq!(fs::read_dir(&used).unwrap().count(), 1);
    fs::remove_dir_all(&used).unwrap();
}
