//! The released module `trial::view`.

pub use crate::tools::view::{Causes, End, Head, Kind, Told, ViewModel, ViewModel as Picture};

pub mod bars {
    pub use crate::tools::view::bars::{MARK, page};
}

pub mod beside {
    pub use crate::tools::view::beside::side_by_side;
}

pub mod mermaid {
    pub use crate::tools::view::mermaid::{MARK, mermaid};
}

pub mod page {
    pub use crate::tools::view::page::{MARK, page};
}

pub mod perfetto {
    pub use crate::tools::view::perfetto::perfetto;
}

pub mod trace {
    pub use crate::tools::view::trace::{VERSION, trace};
}
