//! Java's `double` arithmetic for positive numbers, computed with integers.
//!
//! Kafka computes a throttle time in floating point. If the exact result is halfway between two milliseconds, the
//! rounding errors of that computation decide which of the two Kafka returns.

/// A positive number with 53 significant bits: `mantissa * 2^exponent`. The derived order is the numeric order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Double {
    exponent: i32,
    mantissa: u128,
}

impl Double {
    /// Rounds `value * 2^exponent` to the nearest double. A tie goes to the double with the even mantissa.
    pub fn scaled(value: u128, exponent: i32) -> Double {
        let extra_bits = 128 - value.leading_zeros() as i32 - 53;
        if extra_bits <= 0 {
            return Double { exponent: exponent + extra_bits, mantissa: value << -extra_bits };
        }
        let (kept, dropped, half) = (value >> extra_bits, value % (1 << extra_bits), 1 << (extra_bits - 1));
        let rounds_up = dropped > half || (dropped == half && kept % 2 == 1);
        Double::scaled(kept + u128::from(rounds_up), exponent + extra_bits)
    }

    pub fn of(value: u128) -> Double {
        Double::scaled(value, 0)
    }

    pub fn times(self, factor: Double) -> Double {
        Double::scaled(self.mantissa * factor.mantissa, self.exponent + factor.exponent)
    }

    pub fn divided_by(self, divisor: Double) -> Double {
        let dividend = self.mantissa << 64;
        let quotient = dividend / divisor.mantissa;
        // The lowest bit marks an inexact quotient, so that it is not taken to be halfway between two doubles.
        let is_inexact = quotient * divisor.mantissa != dividend;
        Double::scaled(quotient << 1 | u128::from(is_inexact), self.exponent - divisor.exponent - 65)
    }

    /// Subtracts a smaller number. Returns `None` if `other` is not smaller.
    pub fn minus(self, other: Double) -> Option<Double> {
        (self > other).then(|| match self.exponent - other.exponent {
            shift @ ..=64 => Double::scaled((self.mantissa << shift) - other.mantissa, other.exponent),
            _ => self,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_have_the_rounding_errors_of_doubles() {
        let tenths = |count| Double::of(count).divided_by(Double::of(10));
        assert_eq!(tenths(1), Double::scaled(0x19_9999_9999_999a, -56));
        assert!(tenths(1).times(Double::of(3)) > tenths(3));
        assert!(tenths(3).minus(tenths(1)) < Some(tenths(2)));
        assert_eq!(tenths(1).minus(tenths(1)), None);
    }
}
