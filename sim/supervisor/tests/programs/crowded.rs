//! Temporary directories with many entries, which are shown only when a program needs them.

use crate::*;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

const MANY: usize = 200;

fn directory_with(files: usize) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    for number in 0..files {
        fs::write(directory.path().join(format!("file-{number}")), number.to_string()).unwrap();
    }
    directory
}

/// Returns the output and the end time of a Python program that runs in its temporary directory `top`.
fn run_in(directory: &Path, code: &str) -> (String, Time) {
    let code = format!("top = os.environ.get('TMPDIR', {directory:?}); os.chdir(top){code}");
    let mut run = Run::with_temporary(CONFIG, &python(&code), None, directory);
    assert_eq!(run.finish(), Exit::Code(0), "{}", run.output);
    (run.lines(), run.supervisor.now())
}

#[test]
fn only_the_entries_that_a_program_uses_are_mounted() {
    let directory = directory_with(MANY);
    for (script, output, mounts) in [("cat file-7", "7", 1), ("ls | grep -c file-", "200", MANY)] {
        let words = shell(&format!("cd {:?}; {script}", directory.path()));
        let mut run = Run::with_temporary(CONFIG, &words, None, directory.path());
        if !run.has_namespaces() {
            return eprintln!("not tested: this system refuses namespaces");
        }
        assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), output));
        // The alias of the run's directory has a mount point too.
        assert_eq!(fs::read_dir(run.directory.path().join("tmp-1")).unwrap().count(), mounts + 1);
    }
}

#[test]
fn without_namespaces_only_the_entries_that_a_program_uses_get_a_link() {
    let directory = directory_with(MANY);
    without_namespaces(|| {
        let mut run = Run::with_temporary(CONFIG, &shell("cat $TMPDIR/file-7"), None, directory.path());
        assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "7"));
        assert_eq!(fs::read_dir(run.directory.path().join("tmp-1")).unwrap().count(), 1);
    });
}

#[test]
fn a_run_is_the_same_with_few_and_with_many_entries() {
    let code = "
        for _ in range(60): os.access('file-0', os.R_OK); time.time()
        print(open(os.environ['FOLDER'] + '/../' + os.path.basename(top) + '/link').read())
        print(os.stat('file-2', dir_fd=os.open(top, 0)).st_size, os.path.exists('/proc/self/cwd/file-3'))
        print(code_of(os.open, 'file-4', os.O_CREAT | os.O_EXCL)); os.unlink('file-5'); print(os.path.exists('file-5'))
        os.rename('file-6', 'folder/moved'); open('file-7', 'a').write('more'); open('private', 'w')
        print(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b'a', 'socket'), flush=True)
        os.execv('script', ['script'])";
    if !Run::start(CONFIG, &shell(":")).has_namespaces() {
        return eprintln!("not tested: this system refuses namespaces");
    }
    let [few, many] = [8, MANY].map(|files| {
        let directory = directory_with(files);
        let at = |name: &str| directory.path().join(name);
        fs::create_dir(at("folder")).unwrap();
        symlink(at("file-1"), at("link")).unwrap();
        symlink("/bin/sh", at("folder/shell")).unwrap();
        fs::write(at("script"), format!("#!{}\necho done\n", at("interpreter").display())).unwrap();
        fs::set_permissions(at("script"), fs::Permissions::from_mode(0o755)).unwrap();
        symlink("folder/shell", at("interpreter")).unwrap();
        let _server = std::os::unix::net::UnixDatagram::bind(at("socket")).unwrap();
        let result = run_in(directory.path(), code);
        assert_eq!(
            ["folder/moved", "file-7"].map(|name| fs::read_to_string(at(name)).unwrap()),
            ["6", "7more"]
        );
        assert!(!at("file-5").exists() && !at("private").exists());
        result
    });
    assert_eq!(few.0, "1; 1 True; EEXIST; False; 1; done");
    assert_eq!(few, many);
}

#[test]
fn a_command_and_its_working_directory_can_be_among_many_entries() {
    let directory = directory_with(MANY);
    let at = |name: &str| directory.path().join(name);
    fs::create_dir(at("working")).unwrap();
    symlink("/bin/sh", at("shell")).unwrap();
    let mut run = Run::with_temporary(CONFIG, &shell(":"), None, directory.path());
    let words = [at("shell").to_str().unwrap(), "-c", "cat ../file-3"].map(String::from);
    let command = Command { directory: Some(at("working")), ..command(&words, 2, run.folder.path()) };
    run.supervisor.spawn(command).unwrap();
    assert_eq!(([run.finish(), run.finish()], &*run.lines()), ([Exit::Code(0); 2], "3"));
}
