//! Recognizes a JVM whose start would be much faster with a class archive.

use std::path::Path;

/// The options with which a JVM loads its classes from an archive, or writes one.
const ARCHIVE_OPTIONS: [&str; 5] = [
    "-XX:SharedArchiveFile",
    "-XX:ArchiveClassesAtExit",
    "-XX:AOTCache",
    "-XX:AOTMode",
    "-XX:AOTConfiguration",
];

/// The variables from which a JVM takes further options.
const OPTION_VARIABLES: [&str; 3] = ["JAVA_TOOL_OPTIONS=", "JDK_JAVA_OPTIONS=", "_JAVA_OPTIONS="];

/// Returns the file name of the jar if the command is `java -jar` without a class archive. Null bytes separate the
/// words of `command` and the variables of `environment`, as in procfs.
pub fn jar_without_archive(command: &str, environment: &str) -> Option<String> {
    let words: Vec<&str> = command.split('\0').collect();
    if Path::new(words[0]).file_name()? != "java" {
        return None;
    }
    // Further options may stand between `-jar` and the jar.
    let option = words.iter().position(|word| *word == "-jar")?;
    let jar = option + words[option..].iter().position(|word| !word.starts_with('-'))?;
    let mut options = words[1..jar].to_vec();
    for variable in environment.split('\0') {
        options.extend(OPTION_VARIABLES.iter().find_map(|name| variable.strip_prefix(name)));
    }
    // The options in an argument file are not known.
    let may_name_archive =
        |text: &&str| text.starts_with('@') || ARCHIVE_OPTIONS.iter().any(|option| text.contains(option));
    if options.iter().any(may_name_archive) {
        return None;
    }
    Some(Path::new(words[jar]).file_name()?.to_string_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn jar_of(command: &str, environment: &str) -> Option<String> {
        jar_without_archive(&command.replace(' ', "\0"), environment)
    }

    #[test]
    fn only_a_jar_without_an_archive_is_named() {
        for command in ["java -jar app.jar", "/usr/bin/java -Xmx1g -jar -Da=b target/app.jar --port 1"] {
            assert_eq!(jar_of(command, "A=b").as_deref(), Some("app.jar"));
            assert_eq!(jar_of(command, "A=b\0JAVA_TOOL_OPTIONS=-Xss1m -XX:AOTCache=app.aot"), None);
        }
        for command in [
            "java -XX:SharedArchiveFile=app.jsa -jar app.jar",
            "java @options -jar app.jar",
            "java -cp app.jar Main",
            "java -jar ",
            "python -jar app.jar",
            "",
        ] {
            assert_eq!(jar_of(command, ""), None, "{command}");
        }
    }
}
