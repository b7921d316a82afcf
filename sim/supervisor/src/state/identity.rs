//! The user and the groups that a process in an image believes it has.
//!
//! Without root, a user namespace has only one user, so the kernel could not change to another. The supervisor keeps
//! the ids instead, with and without root. They give no rights, and take none.

use nix::errno::Errno;

/// The argument with which a call leaves an id as it is.
pub const UNCHANGED: u32 = u32::MAX;

const ROOT: u32 = 0;

/// The user as whom the command of an image starts.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct User {
    /// The id of the user.
    pub id: u32,
    /// The id of the user's main group.
    pub group: u32,
    /// The ids of the supplementary groups.
    pub groups: Vec<u32>,
}

/// Whether a call is about the ids of the user or of the group.
#[derive(Copy, Clone, PartialEq, Eq)]
pub enum Of {
    User,
    Group,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Ids {
    pub real: u32,
    pub effective: u32,
    pub saved: u32,
}

#[derive(Clone)]
pub struct Identity {
    user: Ids,
    group: Ids,
    pub groups: Vec<u32>,
}

impl Ids {
    fn all(id: u32) -> Ids {
        Ids { real: id, effective: id, saved: id }
    }

    pub fn as_array(self) -> [u32; 3] {
        [self.real, self.effective, self.saved]
    }
}

impl Identity {
    pub fn of(user: &User) -> Identity {
        Identity { user: Ids::all(user.id), group: Ids::all(user.group), groups: user.groups.clone() }
    }

    pub fn ids(&self, of: Of) -> Ids {
        match of {
            Of::User => self.user,
            Of::Group => self.group,
        }
    }

    /// Programs check that they cannot become root again. Any group is allowed, because `setpriv` changes the group
    /// after the user, with a capability that it has kept.
    fn may_take_any(&self, of: Of) -> bool {
        of == Of::Group || self.user.effective == ROOT
    }

    /// Does what `setresuid` or `setresgid` does.
    pub fn set_each(&mut self, of: Of, wanted: Ids) -> Result<(), Errno> {
        let old = self.ids(of);
        let is_allowed = |id: &u32| *id == UNCHANGED || old.as_array().contains(id);
        if !self.may_take_any(of) && !wanted.as_array().iter().all(is_allowed) {
            return Err(Errno::EPERM);
        }
        let choose = |wanted: u32, old: u32| if wanted == UNCHANGED { old } else { wanted };
        let new = Ids {
            real: choose(wanted.real, old.real),
            effective: choose(wanted.effective, old.effective),
            saved: choose(wanted.saved, old.saved),
        };
        match of {
            Of::User => self.user = new,
            Of::Group => self.group = new,
        }
        Ok(())
    }

    /// Does what `setuid` or `setgid` does.
    pub fn set(&mut self, of: Of, id: u32) -> Result<(), Errno> {
        if id == UNCHANGED {
            return Err(Errno::EINVAL);
        }
        if self.may_take_any(of) {
            return self.set_each(of, Ids::all(id));
        }
        self.set_each(of, Ids { real: UNCHANGED, effective: id, saved: UNCHANGED })
    }

    /// Does what `setreuid` or `setregid` does.
    pub fn set_real_and_effective(&mut self, of: Of, real: u32, effective: u32) -> Result<(), Errno> {
        let old = self.ids(of);
        let new_effective = if effective == UNCHANGED { old.effective } else { effective };
        let is_saved = real != UNCHANGED || effective != UNCHANGED && effective != old.real;
        let saved = if is_saved { new_effective } else { UNCHANGED };
        self.set_each(of, Ids { real, effective, saved })
    }
}
