//! The released module `trial::view`.

use simulator::compat::convert::Convert;
use simulator::compat::grammar::ValidScenario;
use simulator::scenarios::run::RunResult;

pub use crate::analysis::view::model::{Causes, End, Head, ViewModel, ViewModel as Picture};
pub use crate::analysis::view::{Kind, StoryLine as Told};

impl<'a> ViewModel<'a> {
    pub fn of_run(ready: &ValidScenario, result: &'a RunResult) -> ViewModel<'a> {
        ViewModel::from_run(&ready.to_working(), result)
    }
}

pub mod bars {
    pub use crate::analysis::view::bars::{MARK, page};
}

pub mod beside {
    use crate::analysis::view::beside as working;
    use kafka::era::Era;
    use simulator::compat::convert::Convert;
    use simulator::compat::grammar::{Parsed, ValidScenario};
    use simulator::scenarios::eras::Override;
    use simulator::scenarios::given::Given;
    use simulator::scenarios::problem::Problem;

    pub fn side_by_side(
        parsed: Parsed,
        asked: Option<&Era>,
        overrides: &[Override],
        set: &[Given],
        beside: Option<&str>,
    ) -> Result<(ValidScenario, Option<ValidScenario>), Problem> {
        Convert::from_working(working::side_by_side(parsed.into_working(), asked, overrides, set, beside))
    }
}

pub mod mermaid {
    pub use crate::analysis::view::mermaid::{MARK, mermaid};
}

pub mod page {
    pub use crate::analysis::view::page::{MARK, page};
}

pub mod perfetto {
    pub use crate::analysis::view::perfetto::perfetto;
}

pub mod trace {
    pub use crate::analysis::view::trace::{VERSION, trace};
}
