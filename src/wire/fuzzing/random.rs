//! Seeded random choices, and random or extreme values of the types in Kafka's schemas.

use crate::wire::schema::{Field, Kind};
use crate::wire::value::{Struct, Value};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// A source of random choices that its seed determines.
pub struct Random(ChaCha8Rng);

impl Random {
    /// Creates a random number generator from a seed.
    pub fn new(seed: u64) -> Random {
        Random(ChaCha8Rng::seed_from_u64(seed))
    }

    /// Returns 64 random bits.
    pub fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a number below `limit`.
    pub fn below(&mut self, limit: usize) -> usize {
        self.0.next_u32() as usize % limit
    }

    /// Returns true once in `times` on average, and never if `times` is 0.
    pub fn one_in(&mut self, times: usize) -> bool {
        times > 0 && self.below(times) == 0
    }

    /// Returns a random element of `choices`.
    pub fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    /// Returns a signed integer of `size` bytes that is at a limit of its type, near zero, or near `usual`.
    pub(crate) fn extreme_int(&mut self, size: usize, usual: i64) -> i64 {
        let unused_bits = 64 - 8 * size as u32;
        let (min, max, any) = (i64::MIN >> unused_bits, i64::MAX >> unused_bits, self.bits() as i64);
        let near = [usual.wrapping_sub(1), usual.wrapping_add(1), self.below(16) as i64 - 7];
        let number = self.pick(&[-1, 0, min, min + 1, max, max, max - 1, any, near[0], near[1], near[2]]);
        number << unused_bits >> unused_bits
    }

    /// Returns a string that is empty, very long, or has a special meaning somewhere in Kafka or in Trial.
    pub(crate) fn extreme_str(&mut self) -> String {
        let special = [
            "",
            "",
            " ",
            ".",
            "..",
            "a/b",
            "\0\n\u{1b}",
            "é€😀",
            "(a*)*[",
            "-1",
            "orders-0",
            "a.b",
            "a_b",
            "broker-0",
            "clients",
            "__consumer_offsets",
            "__transaction_state",
            "__cluster_metadata",
        ];
        match self.below(24) {
            0 | 1 => "x".repeat(self.pick(&[249, 250, 4097, 32_740, 32_767])),
            2 => "€".repeat(self.pick(&[83, 10_922])),
            _ => self.pick(&special).to_owned(),
        }
    }

    /// Returns up to `most` random bytes.
    pub(crate) fn bytes(&mut self, most: usize) -> Vec<u8> {
        let mut bytes = vec![0; self.below(most + 1)];
        self.0.fill_bytes(&mut bytes);
        bytes
    }

    /// Overwrites, inserts or removes bytes at one random position.
    pub(crate) fn mutate(&mut self, bytes: &mut Vec<u8>) {
        let at = self.below(bytes.len() + 1);
        let size = self.pick(&[1, 2, 4, 8]);
        let new = match self.below(6) {
            0 => return bytes.truncate(at),
            1 => Vec::new(),
            2 => self.bytes(8),
            3 => vec![0xff, 0xff, 0xff, 0xff, self.pick(&[0x07, 0x0f, 0xff])],
            _ => self.extreme_int(size, 0).to_be_bytes()[8 - size..].to_vec(),
        };
        bytes.splice(at..bytes.len().min(at + size), new);
    }

    /// Returns a struct with a random value in each field of this version, and the default in every other field.
    pub(crate) fn any_struct(&mut self, fields: &[Field], version: i16) -> Struct {
        let value = |field: &Field| match field.versions.contains(&version) && !self.one_in(8) {
            true => (field.name, self.any_field(field, version)),
            false if field.versions.contains(&version) && field.default == Value::Null => {
                (field.name, self.any_field(field, version))
            }
            false => (field.name, field.default.clone()),
        };
        Struct(fields.iter().map(value).collect())
    }

    /// Returns a random value that the field can have in this version.
    pub(crate) fn any_field(&mut self, field: &Field, version: i16) -> Value {
        if field.nullable.contains(&version) && self.one_in(3) {
            return Value::Null;
        }
        let length = self.below(3);
        match &field.kind {
            Kind::Struct(fields) if field.is_array => {
                Value::Structs((0..length).map(|_| self.any_struct(fields, version)).collect())
            }
            kind if field.is_array => {
                Value::Array((0..length).map(|_| self.any_value(kind, version)).collect())
            }
            kind => self.any_value(kind, version),
        }
    }

    fn any_value(&mut self, kind: &Kind, version: i16) -> Value {
        match kind {
            Kind::Bool => self.one_in(2).into(),
            Kind::Int(size) => Value::Int(self.extreme_int(*size, 0)),
            Kind::Uuid => {
                let any = u128::from(self.bits()) << 64 | u128::from(self.bits());
                Value::Uuid(self.pick(&[0, 1, u128::MAX, any]))
            }
            Kind::Str => self.extreme_str().into(),
            Kind::Bytes => {
                let most = self.pick(&[0, 8, 8, 2000]);
                Value::Bytes(self.bytes(most).into())
            }
            Kind::Struct(fields) => Value::Struct(self.any_struct(fields, version)),
        }
    }
}
