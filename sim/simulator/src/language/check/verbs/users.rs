//! Checks the steps that make a user's logins fail, and that end a user's sessions.

use super::Verb;
use crate::language::check::names::Names;
use crate::language::check::security::known_user;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Found;
use crate::language::syntax::source::Path;

fn check(user: &str, names: &Names, path: &Path) -> Result<(), Found> {
    known_user(names, user).map_err(|problem| (path.clone(), problem))
}

impl Verb<String> for verb::InvalidatePassword {
    fn check(user: &String, names: &Names, path: &Path) -> Result<(), Found> {
        check(user, names, path)
    }
}

impl Verb<String> for verb::RestorePassword {
    fn check(user: &String, names: &Names, path: &Path) -> Result<(), Found> {
        check(user, names, path)
    }

    fn needs_time(_: &String) -> bool {
        false
    }
}

impl Verb<String> for verb::ExpireUserSessions {
    fn check(user: &String, names: &Names, path: &Path) -> Result<(), Found> {
        check(user, names, path)
    }
}
