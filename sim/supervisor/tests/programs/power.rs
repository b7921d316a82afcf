//! What a power failure leaves of a container's files.

use crate::*;
use supervisor::Survivors;

/// Returns the content of the file `f` after a power failure that follows the program at once.
fn after_power_failure(code: &str, survivors: Survivors) -> String {
    let code = format!("os.chdir(os.environ['FOLDER']); f = os.open('f', os.O_CREAT | os.O_RDWR); {code}");
    let mut run = Run::start(CONFIG, &python(&code));
    run.supervisor.set_disk(ContainerId(1), run.folder.path(), 30 * SECOND).unwrap();
    assert_eq!(run.finish(), Exit::Code(0), "{}", run.output);
    run.supervisor.lose_unsynced(ContainerId(1), survivors).unwrap();
    std::fs::read_to_string(run.folder.path().join("f")).unwrap()
}

#[test]
fn only_synced_or_old_writes_survive() {
    for (code, expected) in [
        ("os.write(f, b'a')", ""),
        ("os.write(f, b'a'); os.fsync(f); os.write(f, b'b')", "a"),
        ("os.write(f, b'a'); sleep(20); os.write(f, b'b'); sleep(20)", "a"),
        (
            "os.write(f, b'abc'); os.fdatasync(f); os.pwrite(f, b'xyz', 1); os.lseek(f, 0, 0); os.write(f, b'_')",
            "abc",
        ),
        ("os.write(f, b'abc'); os.fsync(f); os.ftruncate(f, 1); os.pwrite(f, b'xyz', 1)", "a"),
        ("os.write(os.open('f', os.O_WRONLY | os.O_SYNC), b'a')", "a"),
        ("import mmap; os.write(f, b'a'); mmap.mmap(f, 1).flush()", "a"),
        ("os.write(os.open('g', os.O_CREAT | os.O_WRONLY, 0o400), b'a'); os.rename('g', 'f')", ""),
    ] {
        assert_eq!(after_power_failure(code, Survivors::None), expected, "{code}");
    }
}

#[test]
fn a_part_of_the_writes_can_survive() {
    let code = "os.write(f, b'ab'); os.write(f, b'cd'); os.write(f, b'ef')";
    assert_eq!(after_power_failure(code, Survivors::AllButTail), "abcde");
    assert!(["", "ab", "abcd"].contains(&after_power_failure(code, Survivors::Earliest).as_str()));
}
