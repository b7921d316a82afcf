//! Starts a helper program, such as `cp` or `docker`, while supervisors may be starting theirs.

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
pub(super) use supervisor::spawn_unsupervised;

#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
pub(super) fn spawn_unsupervised(
    command: &mut std::process::Command,
) -> std::io::Result<std::process::Child> {
    command.spawn()
}
