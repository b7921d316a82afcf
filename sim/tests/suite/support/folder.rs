//! A temporary folder in which tests write files and run the `trial` command.

use std::process::Command;

pub struct Folder(tempfile::TempDir);

/// The exit code and the output of a command.
pub struct Ran {
    pub code: i32,
    pub out: String,
    pub errors: String,
}

impl Folder {
    /// Creates a folder with these files, each given as its name and its text.
    pub fn with(files: &[(&str, &str)]) -> Folder {
        let folder = tempfile::tempdir().expect("a directory");
        for (name, text) in files {
            std::fs::write(folder.path().join(name), text).expect("the file is written");
        }
        Folder(folder)
    }

    pub fn read(&self, name: &str) -> Option<String> {
        std::fs::read_to_string(self.0.path().join(name)).ok()
    }

    /// Returns the text in a binary file, which must exist.
    pub fn read_lossy(&self, name: &str) -> String {
        String::from_utf8_lossy(&std::fs::read(self.0.path().join(name)).expect("the file exists"))
            .into_owned()
    }

    /// Runs `trial` with arguments that are separated by spaces.
    pub fn trial(&self, arguments: &str) -> Ran {
        let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
        command.args(arguments.split_whitespace()).current_dir(self.0.path()).env("NO_COLOR", "1");
        let output = command.output().expect("the command starts");
        let text = |bytes| String::from_utf8(bytes).expect("the output is text");
        Ran {
            code: output.status.code().unwrap_or(-1),
            out: text(output.stdout),
            errors: text(output.stderr),
        }
    }
}

impl Ran {
    /// Checks the exit code, and that the output or the errors contain each of `parts`. Line breaks count as spaces.
    #[track_caller]
    pub fn says(&self, code: i32, parts: &[&str]) -> &Ran {
        let all = format!("{}\n{}", self.out, self.errors);
        let line = all.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(self.code, code, "{all}");
        parts.iter().for_each(|part| assert!(line.contains(part), "`{part}` is missing in:\n{all}"));
        self
    }
}
