//! JSON in the format of Apache's AdminServer (Jackson's pretty printer): spaces around colons, arrays on one line,
//! fields in insertion order.

use crate::monitoring::introspection::pace::give_way;
use crate::support::printable::printable_lines;
use serde::Serialize;
use serde::ser::{SerializeMap as _, Serializer};
use serde_json::ser::Formatter;
use std::io::{self, Write};

/// Serialises a value.
pub fn text(value: &impl Serialize) -> Vec<u8> {
    text_with_capacity(value, 0)
}

/// Like `text`, but allocates `capacity` bytes in advance.
pub fn text_with_capacity(value: &impl Serialize, capacity: usize) -> Vec<u8> {
    let mut out = Vec::with_capacity(capacity);
    let mut serializer = serde_json::Serializer::with_formatter(&mut out, Jackson::default());
    // This fails only for keys that are not strings.
    match value.serialize(&mut serializer) {
        Ok(()) => out,
        Err(e) => format!("{{\n  \"error\" : {:?}\n}}", e.to_string()).into(),
    }
}

/// A JSON object with its fields in this order.
#[derive(Clone, Debug, PartialEq)]
pub struct Pairs<K, V>(pub Vec<(K, V)>);

impl<K: AsRef<str>, V: Serialize> Serialize for Pairs<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.0.len()))?;
        for (key, value) in &self.0 {
            map.serialize_entry(key.as_ref(), value)?;
        }
        map.end()
    }
}

/// Formats like Jackson's pretty printer.
#[derive(Default)]
struct Jackson {
    /// The number of enclosing objects, without arrays.
    depth: usize,
    /// Whether the current object has fields.
    filled: bool,
}

impl Jackson {
    fn new_line<W: ?Sized + Write>(&self, writer: &mut W) -> io::Result<()> {
        writer.write_all(b"\n")?;
        (0..self.depth).try_for_each(|_| writer.write_all(b"  "))
    }
}

impl Formatter for Jackson {
    fn write_string_fragment<W: ?Sized + Write>(&mut self, writer: &mut W, fragment: &str) -> io::Result<()> {
        writer.write_all(printable_lines(fragment).as_bytes())
    }

    fn begin_array<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        writer.write_all(b"[")
    }

    fn end_array<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        writer.write_all(b" ]")
    }

    fn begin_array_value<W: ?Sized + Write>(&mut self, writer: &mut W, first: bool) -> io::Result<()> {
        give_way();
        writer.write_all(if first { b" " } else { b", " })
    }

    fn begin_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.depth += 1;
        self.filled = false;
        writer.write_all(b"{")
    }

    fn end_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.depth -= 1;
        if self.filled {
            self.new_line(writer)?;
            writer.write_all(b"}")
        } else {
            writer.write_all(b" }")
        }
    }

    fn begin_object_key<W: ?Sized + Write>(&mut self, writer: &mut W, first: bool) -> io::Result<()> {
        if !first {
            writer.write_all(b",")?;
        }
        self.new_line(writer)
    }

    fn begin_object_value<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        writer.write_all(b" : ")
    }

    fn end_object_value<W: ?Sized + Write>(&mut self, _: &mut W) -> io::Result<()> {
        self.filled = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_format_is_apaches() {
        #[derive(Serialize)]
        struct Inner {
            zxid: i64,
            empty: Pairs<String, i32>,
        }
        #[derive(Serialize)]
        struct Outer {
            version: &'static str,
            inner: Inner,
            latency: f64,
            list: Vec<Inner>,
            numbers: Vec<i32>,
            none: Vec<i32>,
            error: Option<&'static str>,
        }
        let inner = |zxid| Inner { zxid, empty: Pairs(Vec::new()) };
        let value = Outer {
            version: "3.8 \"x\"",
            inner: inner(4),
            latency: 0.0,
            list: vec![inner(1), inner(2)],
            numbers: vec![1, 2],
            none: Vec::new(),
            error: None,
        };
        let expected = r#"{
  "version" : "3.8 \"x\"",
  "inner" : {
    "zxid" : 4,
    "empty" : { }
  },
  "latency" : 0.0,
  "list" : [ {
    "zxid" : 1,
    "empty" : { }
  }, {
    "zxid" : 2,
    "empty" : { }
  } ],
  "numbers" : [ 1, 2 ],
  "none" : [ ],
  "error" : null
}"#;
        assert_eq!(text(&value), expected.as_bytes());
        assert_eq!(text(&Pairs(vec![("b", 1), ("a", 2)])), b"{\n  \"b\" : 1,\n  \"a\" : 2\n}");
    }
}
