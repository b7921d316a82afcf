//! Calls on files that take virtual time.

use crate::*;
use supervisor::FileAccess;

#[test]
fn a_slow_file_delays_one_call_of_one_thread() {
    let code = "
os.chdir(os.environ['FOLDER'])
thread(lambda: (sleep(2), say('other thread')))
os.fsync(os.open('fast', os.O_RDWR))
for _ in range(2):
    f = os.open('slow', os.O_RDWR); say('open')
    os.fsync(f); say('sync')";
    for (access, expected) in [
        (FileAccess::Open, "2.0 other thread\n5.0 open\n5.0 sync\n5.0 open\n5.0 sync\n"),
        (FileAccess::Sync, "0.0 open\n2.0 other thread\n5.0 sync\n5.0 open\n5.0 sync\n"),
    ] {
        let mut run = Run::start(CONFIG, &python(code));
        let files = ["slow", "fast"].map(|name| run.folder.path().join(name));
        for file in &files {
            std::fs::write(file, "").unwrap();
        }
        run.supervisor.set_slow_files(ContainerId(1), access, &files[..1], 5 * SECOND);
        assert_eq!(run.finish(), Exit::Code(0), "{}", run.output);
        assert_eq!(run.output, expected);
    }
}
