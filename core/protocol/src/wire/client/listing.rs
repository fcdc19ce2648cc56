//! Encodes the replies that can be very large: those to getChildren, getChildren2, getEphemerals and multiRead.
//!
//! A znode may have millions of children, and many clients may ask for them at the same time. So such a reply is never
//! encoded as a whole. A `Listing` shares the names and data with the tree. The real server's client connection sends
//! `head`, and then calls `append` for one piece after another, as the client reads them.

use super::request::MultiHeader;
use super::{OpResult, ReplyHeader};
use crate::collections::Names;
use crate::id::Zxid;
use crate::wire::jute::{INT_SIZE, Put as _};
use crate::wire::op::OpCode;
use crate::wire::record::Stat;
use alloc::sync::Arc;
use alloc::vec::{self, Vec};
use bytes::{BufMut as _, Bytes, BytesMut};

/// The bytes before the body of a reply: the frame's length field and the reply's header.
const HEAD_SIZE: usize = INT_SIZE + ReplyHeader::SIZE;

/// The most that a result of a multiRead copies from the tree. Longer data and names are shared.
const MAX_COPIED_BYTES: usize = 512;

/// One result of a multiRead.
#[derive(Clone, Debug)]
pub enum MultiReadPart {
    /// A complete result.
    Result(OpResult),
    /// The children of a znode.
    Children(Arc<Names>),
}

/// The part of a reply that is not encoded yet.
#[derive(Clone, Debug)]
pub struct Listing {
    size: usize,
    /// The number of names or paths, which follows the header. `None` for a multiRead, whose reply has no count.
    count: Option<usize>,
    /// The names that are being sent, and the index of their next block (see `Names::block`).
    names: Option<(Arc<Names>, usize)>,
    rest: Rest,
}

/// What follows the names.
#[derive(Clone, Debug)]
enum Rest {
    Nothing,
    Stat(Stat),
    Paths(vec::IntoIter<Arc<str>>),
    Members(vec::IntoIter<MultiReadPart>),
}

impl Listing {
    /// A reply with these children. With a Stat, it answers a getChildren2.
    pub fn new(names: Arc<Names>, stat: Option<Stat>) -> Listing {
        let stat_size = if stat.is_some() { Stat::SIZE } else { 0 };
        let size = HEAD_SIZE + size_of_names(&names) + stat_size;
        Listing {
            size,
            count: Some(names.len()),
            names: Some((names, 0)),
            rest: stat.map_or(Rest::Nothing, Rest::Stat),
        }
    }

    /// The reply to a getEphemerals.
    pub fn of_paths(paths: Vec<Arc<str>>) -> Listing {
        let size = HEAD_SIZE + INT_SIZE + paths.iter().map(|path| INT_SIZE + path.len()).sum::<usize>();
        Listing { size, count: Some(paths.len()), names: None, rest: Rest::Paths(paths.into_iter()) }
    }

    /// The reply to a multiRead.
    pub fn of_members(members: Vec<MultiReadPart>) -> Listing {
        let size = HEAD_SIZE + members.iter().map(MultiReadPart::size).sum::<usize>() + MultiHeader::SIZE;
        Listing { size, count: None, names: None, rest: Rest::Members(members.into_iter()) }
    }

    /// The size of the whole frame, including its length.
    pub fn size(&self) -> usize {
        self.size
    }

    /// An estimate of the memory that this listing keeps from being freed, in bytes. A connection counts this as its
    /// own once its client has stopped reading, because the tree may change or delete the shared parts meanwhile.
    ///
    /// The names that are being sent are divided equally among all who share them: if the tree and three listings share
    /// 1 MB of names, each listing counts 250 kB. The remaining paths and results count in full, since the tree may no
    /// longer have them.
    pub fn held(&self) -> usize {
        let names = self.names.as_ref().map_or(0, |(names, _)| names.held() / Arc::strong_count(names));
        let rest = match &self.rest {
            Rest::Nothing | Rest::Stat(_) => 0,
            Rest::Paths(paths) => paths.as_slice().iter().map(|path| size_of_val(path) + path.len()).sum(),
            Rest::Members(members) => members.as_slice().iter().map(|one| size_of_val(one) + one.size()).sum(),
        };
        names + rest
    }

    /// The part of [`Listing::held`] that was newly allocated for this reply, in bytes: the list of paths or results,
    /// and up to `MAX_COPIED_BYTES` for each result. What is shared with the tree doesn't count. A connection counts
    /// this as its own while its client keeps reading.
    pub fn allocated(&self) -> usize {
        match &self.rest {
            Rest::Nothing | Rest::Stat(_) => 0,
            Rest::Paths(paths) => size_of_val(paths.as_slice()),
            Rest::Members(members) => {
                members.as_slice().iter().map(|one| size_of_val(one) + one.size().min(MAX_COPIED_BYTES)).sum()
            }
        }
    }

    /// The start of the frame, before the first piece. `None` if the reply is too large for a frame.
    pub fn head(&self, xid: i32, zxid: Zxid) -> Option<Bytes> {
        let mut head = BytesMut::with_capacity(HEAD_SIZE + INT_SIZE);
        head.put_i32(i32::try_from(self.size - INT_SIZE).ok()?);
        ReplyHeader { xid, zxid, err: 0 }.encode(&mut head);
        if let Some(count) = self.count {
            head.put_i32(i32::try_from(count).ok()?);
        }
        Some(head.freeze())
    }

    /// Appends the next piece, until `out` has at least `enough` bytes or the frame is complete. Returns true if the
    /// frame is complete, and false if the caller must call again.
    pub fn append(&mut self, out: &mut BytesMut, enough: usize) -> bool {
        while out.len() < enough {
            let had_names = self.append_names(out);
            if had_names {
                continue;
            }
            let may_have_more = self.append_rest(out);
            if !may_have_more {
                return true;
            }
        }
        false
    }

    /// Appends the next block of names and returns true. Returns false, without appending, if no block is left.
    fn append_names(&mut self, out: &mut BytesMut) -> bool {
        let Some((names, next)) = &mut self.names else { return false };
        let Some(block) = names.block(*next) else { return false };
        block.for_each(|name| out.put_ustring(name));
        *next += 1;
        true
    }

    /// Appends the next path or result and returns true. If none is left, appends the end of the reply (the Stat, the
    /// last header of a multiRead, or nothing) and returns false.
    fn append_rest(&mut self, out: &mut BytesMut) -> bool {
        match &mut self.rest {
            Rest::Nothing => {}
            Rest::Stat(stat) => stat.encode(out),
            Rest::Paths(paths) => {
                if let Some(path) = paths.next() {
                    out.put_ustring(&path);
                    return true;
                }
            }
            Rest::Members(members) => {
                if let Some(member) = members.next() {
                    self.names = member.begin(out).map(|names| (names, 0));
                    return true;
                }
                MultiHeader::END.encode(out);
            }
        }

        self.rest = Rest::Nothing;
        false
    }
}

impl MultiReadPart {
    /// Its encoded size.
    fn size(&self) -> usize {
        match self {
            MultiReadPart::Children(names) => MultiHeader::SIZE + size_of_names(names),
            MultiReadPart::Result(OpResult::Data(data, _)) => {
                MultiHeader::SIZE + INT_SIZE + data.as_ref().map_or(0, Bytes::len) + Stat::SIZE
            }
            MultiReadPart::Result(short) => {
                let mut encoded = BytesMut::with_capacity(MultiHeader::SIZE + INT_SIZE);
                short.encode(&mut encoded);
                encoded.len()
            }
        }
    }

    /// Appends the result. For a list of children, appends only its header and count, and returns the names, which the
    /// caller must append next.
    fn begin(self, out: &mut BytesMut) -> Option<Arc<Names>> {
        match self {
            MultiReadPart::Result(result) => {
                result.encode(out);
                None
            }
            MultiReadPart::Children(names) => {
                MultiHeader { type_code: OpCode::GetChildren.code(), done: false, err: 0 }.encode(out);
                // The count fits: `Listing::head` has checked that even the size of the whole reply fits into an `i32`.
                out.put_i32(i32::try_from(names.len()).unwrap_or(i32::MAX));
                Some(names)
            }
        }
    }
}

/// The encoded size of a list of names.
fn size_of_names(names: &Names) -> usize {
    INT_SIZE + INT_SIZE * names.len() + names.bytes()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::client::{Response, reply_frame};
    use alloc::format;
    use alloc::string::String;

    fn assert_pieces_form(listing: &Listing, response: Response) {
        let whole = reply_frame(5, Zxid(9), &Ok(response));
        assert_eq!(listing.size(), whole.len());

        for enough in [1, 100, usize::MAX] {
            let (mut listing, mut piece) = (listing.clone(), BytesMut::new());
            let mut all = listing.head(5, Zxid(9)).expect("fits").to_vec();
            while !listing.append(&mut piece, enough) {
                all.extend_from_slice(&piece.split());
            }
            all.extend_from_slice(&piece);
            assert_eq!(all, whole);
        }
    }

    #[test]
    fn the_pieces_form_the_reply() {
        let stat = Stat { czxid: Zxid(7), num_children: 3, ..Stat::default() };
        for count in [0, 1, 1000] {
            let names: Vec<String> = (0..count).map(|n| format!("{n:05}")).collect();
            let shared: Arc<Names> = Arc::new(names.iter().map(String::as_str).collect());
            assert_pieces_form(&Listing::new(shared.clone(), None), Response::Children(names.clone()));
            assert_pieces_form(&Listing::new(shared.clone(), Some(stat)), Response::Children2(names.clone(), stat));

            let paths = names.iter().map(|name| name.as_str().into()).collect();
            assert_pieces_form(&Listing::of_paths(paths), Response::Children(names.clone()));

            let short = [OpResult::Data(None, stat), OpResult::Data(Some("data".into()), stat), OpResult::Error(-101)];
            let members = short
                .iter()
                .flat_map(|one| [MultiReadPart::Result(one.clone()), MultiReadPart::Children(shared.clone())]);
            let results = short.iter().flat_map(|one| [one.clone(), OpResult::Children(names.clone())]);
            assert_pieces_form(&Listing::of_members(members.collect()), Response::Multi(results.collect()));
        }
        assert_pieces_form(&Listing::of_members(Vec::new()), Response::Multi(Vec::new()));
    }
}
