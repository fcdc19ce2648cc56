//! The reply to a getChildren or getChildren2, encoded in pieces as the client reads them. A znode may have millions of
//! children, and many clients may ask for them at the same time.

use super::ReplyHeader;
use crate::collections::Names;
use crate::id::Zxid;
use crate::wire::jute::Put as _;
use crate::wire::record::Stat;
use alloc::sync::Arc;
use bytes::{BufMut as _, Bytes, BytesMut};

/// The size of the part before the names: the length of the frame, the header, and the number of names.
const HEAD: usize = 4 + 16 + 4;

/// The part of a reply that is not encoded yet.
#[derive(Clone, Debug)]
pub struct Listing {
    names: Arc<Names>,
    /// The next block of names.
    next: usize,
    /// Sent after the names.
    stat: Option<Stat>,
}

impl Listing {
    /// A reply with these children. With a Stat, it answers a getChildren2.
    pub fn new(names: Arc<Names>, stat: Option<Stat>) -> Listing {
        Listing { names, next: 0, stat }
    }

    /// The size of the whole frame, including its length.
    pub fn size(&self) -> usize {
        HEAD + 4 * self.names.len() + self.names.bytes() + self.stat.map_or(0, |_| Stat::SIZE)
    }

    /// The memory that it uses, in bytes. Shared memory is divided equally among its users.
    pub fn held(&self) -> usize {
        self.names.held() / Arc::strong_count(&self.names)
    }

    /// The start of the frame, before the names. `None` if the reply is too large for a frame.
    pub fn head(&self, xid: i32, zxid: Zxid) -> Option<Bytes> {
        let length = i32::try_from(self.size() - 4).ok()?;
        let count = i32::try_from(self.names.len()).ok()?;
        let mut head = BytesMut::with_capacity(HEAD);
        head.put_i32(length);
        ReplyHeader { xid, zxid, err: 0 }.encode(&mut head);
        head.put_i32(count);
        Some(head.freeze())
    }

    /// Appends the next part, until `out` has `enough` bytes or the frame is complete. Returns whether it is complete.
    pub fn append(&mut self, out: &mut BytesMut, enough: usize) -> bool {
        while out.len() < enough {
            let Some(names) = self.names.block(self.next) else {
                if let Some(stat) = self.stat.take() {
                    stat.encode(out);
                }
                return true;
            };
            names.for_each(|name| out.put_ustring(name));
            self.next += 1;
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::client::{Response, reply_frame};
    use alloc::format;
    use alloc::string::String;
    use alloc::vec::Vec;

    #[test]
    fn the_pieces_form_the_reply() {
        let stat = Stat { czxid: Zxid(7), num_children: 3, ..Stat::default() };
        for count in [0, 1, 1000] {
            let names: Vec<String> = (0..count).map(|n| format!("{n:05}")).collect();
            let shared: Arc<Names> = Arc::new(names.iter().map(String::as_str).collect());
            for (stat, response) in
                [(None, Response::Children(names.clone())), (Some(stat), Response::Children2(names.clone(), stat))]
            {
                let whole = reply_frame(5, Zxid(9), &Ok(response));
                for enough in [1, 100, usize::MAX] {
                    let mut listing = Listing::new(shared.clone(), stat);
                    assert_eq!(listing.size(), whole.len());
                    let mut all = listing.head(5, Zxid(9)).expect("fits").to_vec();
                    let mut piece = BytesMut::new();
                    while !listing.append(&mut piece, enough) {
                        all.extend_from_slice(&piece.split());
                    }
                    all.extend_from_slice(&piece);
                    assert_eq!(all, whole);
                }
            }
        }
    }
}
