//! The `trial` command.

use allocator as _;

fn main() -> std::process::ExitCode {
    trial::internal::main()
}
