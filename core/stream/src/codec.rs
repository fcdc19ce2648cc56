//! Encodes numbers, texts and lists for the event stream.
//!
//! The serde attributes of the protocol's types belong to the JSON of traces, and don't work with compact formats. A
//! decoder made by serde would also add much more to the lab's download.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::{Buf as _, Bytes};
use core::time::Duration;

/// A value in a stream.
pub(super) trait Codec: Sized {
    fn put(&self, out: &mut Vec<u8>);
    /// `None` if the bytes are invalid or end too early.
    fn take(from: &mut Bytes) -> Option<Self>;
}

/// LEB128.
impl Codec for u64 {
    fn put(&self, out: &mut Vec<u8>) {
        let mut rest = *self;
        while rest >= 0x80 {
            out.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        out.push(rest as u8);
    }

    fn take(from: &mut Bytes) -> Option<u64> {
        let mut value = 0;
        for index in 0..10 {
            let byte = from.try_get_u8().ok()?;
            value |= u64::from(byte & 0x7f) << (7 * index);
            if byte < 0x80 {
                return Some(value);
            }
        }
        None
    }
}

/// Encodes a type as another one.
macro_rules! convert {
    ($($type:ty: $other:ty = |$value:ident| $to:expr, |$read:ident| $from:expr;)*) => {$(
        impl Codec for $type {
            fn put(&self, out: &mut Vec<u8>) {
                let $value = self;
                <$other as Codec>::put(&$to, out);
            }
            fn take(from: &mut Bytes) -> Option<Self> {
                let $read = <$other as Codec>::take(from)?;
                $from
            }
        }
    )*};
}
pub(super) use convert;

convert! {
    i64: u64 = |n| n.cast_unsigned(), |n| Some(n.cast_signed());
    u32: u64 = |n| u64::from(*n), |n| n.try_into().ok();
    i32: u32 = |n| n.cast_unsigned(), |n| Some(n.cast_signed());
    usize: u64 = |n| *n as u64, |n| n.try_into().ok();
    bool: u64 = |flag| u64::from(*flag), |n| (n < 2).then_some(n == 1);
    Duration: u64 = |time| time.as_micros() as u64, |n| Some(Duration::from_micros(n));
}

impl Codec for Bytes {
    fn put(&self, out: &mut Vec<u8>) {
        self.len().put(out);
        out.extend_from_slice(self);
    }

    fn take(from: &mut Bytes) -> Option<Bytes> {
        let length = usize::take(from)?;
        // A copy, so that a transaction that is kept doesn't keep the tree of the same record.
        (length <= from.len()).then(|| Bytes::copy_from_slice(&from.split_to(length)))
    }
}

impl Codec for String {
    fn put(&self, out: &mut Vec<u8>) {
        self.len().put(out);
        out.extend_from_slice(self.as_bytes());
    }

    fn take(from: &mut Bytes) -> Option<String> {
        core::str::from_utf8(&<Bytes as Codec>::take(from)?).ok().map(String::from)
    }
}

impl<T: Codec> Codec for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.len().put(out);
        for element in self {
            element.put(out);
        }
    }

    fn take(from: &mut Bytes) -> Option<Vec<T>> {
        let count = usize::take(from)?;
        // A damaged count must not reserve much memory.
        let mut list = Vec::with_capacity(count.min(16));
        for _ in 0..count {
            list.push(T::take(from)?);
        }
        Some(list)
    }
}

impl<T: Codec> Codec for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        if let Some(value) = self {
            value.put(out);
        }
    }

    fn take(from: &mut Bytes) -> Option<Option<T>> {
        Some(if bool::take(from)? { Some(T::take(from)?) } else { None })
    }
}

impl<T: Codec> Codec for Box<T> {
    fn put(&self, out: &mut Vec<u8>) {
        T::put(self, out);
    }

    fn take(from: &mut Bytes) -> Option<Box<T>> {
        T::take(from).map(Box::new)
    }
}

impl<A: Codec, B: Codec> Codec for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn take(from: &mut Bytes) -> Option<(A, B)> {
        Some((A::take(from)?, B::take(from)?))
    }
}

/// Encodes structs as their fields, in the given order. Fields after `;` are left out.
macro_rules! structs {
    ($($type:ident { $($field:ident),* $(; $($unused:ident),*)? })*) => {$(
        impl Codec for $type {
            fn put(&self, out: &mut Vec<u8>) {
                $(Codec::put(&self.$field, out);)*
            }
            fn take(from: &mut Bytes) -> Option<Self> {
                Some($type { $($field: Codec::take(from)?,)* $($($unused: Default::default(),)*)? })
            }
        }
    )*};
}
pub(super) use structs;

/// Encodes enums as the number of the variant and its fields.
macro_rules! enums {
    ($($type:ident { $($tag:literal $variant:ident $(($only:ident))? $({ $($field:ident),* })?),* $(,)? })*) => {$(
        impl Codec for $type {
            fn put(&self, out: &mut Vec<u8>) {
                match self {$(
                    $type::$variant $(($only))? $({ $($field),* })? => {
                        out.push($tag);
                        $(Codec::put($only, out);)?
                        $($(Codec::put($field, out);)*)?
                    }
                )*}
            }
            fn take(from: &mut Bytes) -> Option<Self> {
                match <u64 as Codec>::take(from)? {
                    $($tag => {
                        $(let $only = Codec::take(from)?;)?
                        Some($type::$variant $(($only))? $({ $($field: Codec::take(from)?),* })?)
                    })*
                    _ => None,
                }
            }
        }
    )*};
}
pub(super) use enums;
