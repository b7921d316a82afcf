//! The first line of the output about one run.

use kafka::era::Era;
use simulator::language::check::validate::ValidScenario;

/// Returns the header line that identifies a run: Trial version, scenario, release and seed.
pub fn identity(ready: &ValidScenario, era: &Era, seed: u64) -> String {
    let source = &ready.parsed.source;
    let version = env!("CARGO_PKG_VERSION");
    // The header line normally includes a hash of the scenario file. A plan has no file, so it has no hash.
    let file_hash = if source.text.is_empty() { String::new() } else { format!(" {:016x}", source.hash()) };
    format!("trial {version}  {}{file_hash}  Kafka {era}  seed {seed}", source.name)
}
