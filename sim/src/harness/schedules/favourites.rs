//! The faults that a seed repeats, before some of its own or in their place.
//!
//! A search with `--budget` learns which faults lead to new behaviour. It writes two of those into the digits of a
//! later seed, so that each run still depends on nothing but its seed. The seed 9_1234_5678_000042 has the theme and
//! the share of seed 42, and the favourites whose codes are 1234 and 5678.

use crate::harness::run_history::coverage::Cell;

/// The number of seeds that can have favourites.
const PLAIN_SEEDS: u64 = 1_000_000;

/// The number of codes. Few of a service's several hundred cells share one.
const CODES: u64 = 10_000;

/// The first seed with favourites. All of them are below 2^53, so that any reader of JSON gets them exactly.
const FIRST: u64 = 9 * CODES * CODES * PLAIN_SEEDS;

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Favourites([u64; 2]);

/// Returns the FNV-1a hash of a cell's name, reduced to a code.
pub(super) fn code(cell: &Cell) -> u64 {
    let add = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    u64::from(cell.to_string().bytes().fold(0x811c_9dc5, add)) % CODES
}

impl Favourites {
    /// Returns a seed without its favourites, and those if it has any.
    pub fn split(seed: u64) -> (u64, Option<Favourites>) {
        match seed.checked_sub(FIRST).map(|digits| digits / PLAIN_SEEDS) {
            Some(codes) if codes < CODES * CODES => {
                (seed % PLAIN_SEEDS, Some(Favourites([codes / CODES, codes % CODES])))
            }
            _ => (seed, None),
        }
    }

    /// Returns the seed that is `plain` with two favourites, or `plain` if that is too high to have any.
    pub fn join(plain: u64, cells: [Cell; 2]) -> u64 {
        let [first, second] = cells.map(|cell| code(&cell));
        if plain < PLAIN_SEEDS { FIRST + (first * CODES + second) * PLAIN_SEEDS + plain } else { plain }
    }

    /// Returns whether a cell is the favourite whose `turn` it is. The two take turns.
    pub fn has(self, turn: u32, cell: &Cell) -> bool {
        self.0[turn as usize % 2] == code(cell)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_has_its_favourites_in_its_digits() {
        let cells = ["kill", "evict"].map(Cell::at_any_time);
        let seed = Favourites::join(42, cells);
        let (plain, favourites) = Favourites::split(seed);
        assert_eq!(plain, 42);
        assert!(seed < 1 << 53);
        let of_turn = |turn| cells.map(|cell| favourites.unwrap().has(turn, &cell));
        assert_eq!([0, 1, 2].map(of_turn), [[true, false], [false, true], [true, false]]);
        for other in [0, PLAIN_SEEDS, FIRST - 1, FIRST / 9 * 10, u64::MAX] {
            assert_eq!(Favourites::split(other), (other, None));
        }
        assert_eq!(Favourites::join(PLAIN_SEEDS, cells), PLAIN_SEEDS);
    }
}
