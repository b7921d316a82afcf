//! The calls with which a process in an image reads or changes its user, and those that change the owner of a file.

use super::call::IdentityCall;
use super::outcome::{Failed, Handled, Outcome};
use crate::Supervisor;
use crate::linux::raw::Address;
use crate::linux::tracee::{Gone, Tracee};
use crate::state::identity::{Identity, UNCHANGED};
use crate::state::{Next, Thread};
use nix::errno::Errno;

/// The most supplementary groups of a process, as in Linux.
const MOST_GROUPS: usize = 65_536;

const ID_SIZE: usize = size_of::<u32>();

/// Returns the result of `getgroups`.
fn get_groups(identity: &Identity, tracee: Tracee, room: i32, list: Address) -> Result<i64, Errno> {
    let count = identity.groups.len();
    if room != 0 {
        if usize::try_from(room).is_ok_and(|room| room >= count) {
            tracee.write(list, &Vec::from_iter(identity.groups.iter().flat_map(|id| id.to_ne_bytes())))?;
        } else {
            return Err(Errno::EINVAL);
        }
    }
    Ok(count as i64)
}

fn read_groups(tracee: Tracee, count: i32, list: Address) -> Result<Vec<u32>, Errno> {
    let count = usize::try_from(count).ok().filter(|count| *count <= MOST_GROUPS).ok_or(Errno::EINVAL)?;
    (0..count).map(|index| tracee.int(list + index * ID_SIZE)).collect()
}

impl Supervisor {
    pub(super) fn use_identity(&mut self, thread: &Thread, call: IdentityCall) -> Handled {
        let tracee = thread.tracee;
        let identity = self.process_of(thread).identity.as_mut().ok_or(Failed::LeftToKernel)?;
        let mut result = 0;
        match call {
            IdentityCall::GetReal(of) => result = identity.ids(of).real.into(),
            IdentityCall::GetEffective(of) | IdentityCall::SetForFiles(of) => {
                result = identity.ids(of).effective.into();
            }
            IdentityCall::GetEach(of, addresses) => {
                for (address, id) in addresses.into_iter().zip(identity.ids(of).as_array()) {
                    tracee.put_int(address, id)?;
                }
            }
            IdentityCall::Set(of, id) => identity.set(of, id).map_err(Failed::Call)?,
            IdentityCall::SetRealAndEffective { of, real, effective } => {
                identity.set_real_and_effective(of, real, effective).map_err(Failed::Call)?;
            }
            IdentityCall::SetEach(of, ids) => identity.set_each(of, ids).map_err(Failed::Call)?,
            IdentityCall::GetGroups { room, list } => result = get_groups(identity, tracee, room, list)?,
            IdentityCall::SetGroups { count, list } => identity.groups = read_groups(tracee, count, list)?,
        }
        Ok(Outcome::Free(Next::Return(result)))
    }

    /// Executes a call like `chown`, whose argument at `owner_position` is the user and whose next one is the group. In
    /// an image, the call only checks that the file exists, because all files there have one real owner.
    pub(super) fn execute_change_of_owner(
        &mut self,
        thread: &Thread,
        owner_position: usize,
    ) -> Result<i64, Gone> {
        if self.process_of(thread).identity.is_none() {
            return self.execute(thread);
        }
        let mut call = thread.call.registers.call();
        call.arguments[owner_position..owner_position + 2].fill(UNCHANGED.into());
        self.execute_as(thread, call)
    }
}
