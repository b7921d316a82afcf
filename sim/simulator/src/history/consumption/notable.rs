//! Chooses the waits that stand for an outage, among the many that overlap in it.

use kafka::time::{Micros, Time};

/// A shorter wait is normal.
pub const NOTABLE_WAIT: Micros = Micros::from_millis(1_000);

/// A wait that is kept, with its start and its length.
#[derive(Clone, Debug)]
struct Kept<T> {
    wait: T,
    began: Time,
    lasted: Micros,
}

/// The notable waits of one client for one partition. It keeps a chain of waits that do not overlap, and with each the
/// longest one that began during it, if that is longer. The longest wait of all is therefore kept.
#[derive(Clone, Debug)]
pub struct NotableWaits<T>(Vec<(Kept<T>, Option<Kept<T>>)>);

impl<T> Default for NotableWaits<T> {
    fn default() -> Self {
        NotableWaits(Vec::new())
    }
}

impl<T: Clone> NotableWaits<T> {
    /// Considers a wait. They must be added in the order in which they began.
    pub fn add(&mut self, wait: T, began: Time, lasted: Micros) {
        if lasted < NOTABLE_WAIT {
            return;
        }
        let kept = Kept { wait, began, lasted };
        match self.0.last_mut() {
            Some((first, longest)) if began < first.began + first.lasted => {
                if lasted > longest.as_ref().unwrap_or(first).lasted {
                    *longest = Some(kept);
                }
            }
            _ => self.0.push((kept, None)),
        }
    }

    pub fn all(&self) -> impl Iterator<Item = T> {
        self.0
            .iter()
            .flat_map(|(first, longest)| [Some(first), longest.as_ref()])
            .flatten()
            .map(|it| it.wait.clone())
    }
}
