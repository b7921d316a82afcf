//! The `trial` command.

use allocator as _;

fn main() -> std::process::ExitCode {
    trial::cli::main()
}
