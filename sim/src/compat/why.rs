//! The released module `trial::why`.

pub mod case {
    pub use crate::search::why::case::{Case, era_of};
}

pub mod causes {
    pub use crate::search::why::causes::{Attribution, Explained, causes};
}

pub mod chances {
    pub use crate::search::why::chances::{Chance, chances, jump};
}

pub mod change {
    pub use crate::search::why::change::{Change, later, overrides, rules_of, rungs, up_to_date, value_of};
}

pub mod crew {
    pub use crate::search::why::executor::{Alone, Executor, Executor as Crew};
}

pub mod cure {
    pub use crate::search::why::fixing_changes::{Cause, FixingChanges, FixingChanges as Cure, Reason};
}

pub mod failure {
    pub use crate::search::why::failure::{BUDGET, Failure, NEVER_ENDS, UNDECLARED_LOSS, strongest_first};
}

pub mod known {
    pub use crate::search::why::known::{End, KNOWN, Known};
}

pub mod only_known {
    pub use crate::search::why::only_known::{unless_fixed, unless_mended};
}

pub mod otherwise {
    pub use crate::search::why::variations::{Ruled, Spared, needed, rules, steps};
}

pub mod report {
    pub use crate::search::why::report::{Why, data, text};
}

pub mod search {
    pub use crate::search::why::search::{ALIKE, Judge, NEIGHBOURS, Search};
}

pub mod slice {
    pub use crate::search::why::slice::{LONGEST, Part, Slice, Told, is_fault, led_to, slice};
}
