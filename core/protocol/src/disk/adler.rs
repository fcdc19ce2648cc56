//! Adler-32, the checksum of log records and snapshots, as in zlib. The `simd-adler32` crate computes it.

/// An Adler-32 that is being computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Adler32(u32);

impl Default for Adler32 {
    fn default() -> Adler32 {
        Adler32(1)
    }
}

impl Adler32 {
    /// The checksum of no bytes.
    pub fn new() -> Adler32 {
        Adler32::default()
    }

    /// Adds bytes.
    pub fn update(&mut self, bytes: &[u8]) {
        let mut sum = simd_adler32::Adler32::from_checksum(self.0);
        sum.write(bytes);
        self.0 = sum.finish();
    }

    /// The checksum of all bytes so far.
    pub const fn value(self) -> u32 {
        self.0
    }
}

/// The checksum of `bytes`.
pub fn adler32(bytes: &[u8]) -> u32 {
    let mut sum = Adler32::new();
    sum.update(bytes);
    sum.value()
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    /// The largest prime below 2¹⁶.
    const MODULUS: u32 = 65521;

    /// The definition, one byte at a time.
    fn slow(bytes: &[u8]) -> u32 {
        let (mut a, mut b) = (1u32, 0u32);
        for byte in bytes {
            a = (a + u32::from(*byte)) % MODULUS;
            b = (b + a) % MODULUS;
        }
        (b << 16) | a
    }

    #[test]
    fn sums_match_known_values() {
        assert_eq!(adler32(b""), 1);
        assert_eq!(adler32(b"Wikipedia"), 0x11e6_0398);
    }

    #[test]
    fn equal_to_the_definition_at_every_length_and_at_the_largest_sums() {
        for size in (0..70).chain([5551, 5552, 5553, 11104, 100_000]) {
            let bytes: vec::Vec<u8> = (0..size).map(|i| (i * 7 % 251) as u8).collect();
            assert_eq!(adler32(&bytes), slow(&bytes), "{size}");
            assert_eq!(adler32(&vec![255; size]), slow(&vec![255; size]), "{size} times 255");
        }
    }

    #[test]
    fn pieces_give_the_sum_of_the_whole() {
        let bytes: vec::Vec<u8> = (0..20_000u32).map(|i| (i % 253) as u8).collect();
        for piece in [1, 3, 16, 5552, 7000] {
            let mut sum = Adler32::new();
            bytes.chunks(piece).for_each(|p| sum.update(p));
            assert_eq!(sum.value(), slow(&bytes));
        }
    }
}
