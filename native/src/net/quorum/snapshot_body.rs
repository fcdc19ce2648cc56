//! Reads the body of a snapshot file piece by piece. A SNAP packet contains the same bytes.

use crate::files::{self, ReadAhead};
use crate::store::compression::decompress;
use std::io::{self, Read as _};
use std::path::Path;
use zebu_core::disk::adler::Adler32;
use zebu_core::disk::names::Compression;

/// The start of a snapshot file: "ZKSN" and its version.
const MAGIC: &[u8] = b"ZKSN\0\0\0\x02";
const HEADER: usize = 16;

/// The end of the body and of each checksum.
const MARK: &[u8] = b"\0\0\0\x01/";

/// The possible lengths of the rest of the file after the body: its checksum, then optionally the tree's digest, the last
/// zxid, or both, each with its own checksum.
const ENDS: [usize; 4] = [67, 46, 34, 13];

/// How many bytes are held back until the file ends, to find the end of the body.
const HELD: usize = 256;

/// Calls `give` with the body of the snapshot file `path`, piece by piece.
///
/// # Errors
/// Errors of the system and of `give`, and [`io::ErrorKind::InvalidData`] if the file is damaged or incomplete. The pieces
/// must not be used then.
pub fn read(path: &Path, compression: Compression, give: &mut dyn FnMut(&[u8]) -> io::Result<()>) -> io::Result<()> {
    let wrong = |what| Err(io::Error::new(io::ErrorKind::InvalidData, what));
    let mut file = decompress(files::open(path, ReadAhead::Off)?, compression);
    let mut header = [0; HEADER];
    file.read_exact(&mut header)?;
    if !header.starts_with(MAGIC) {
        return wrong("not a snapshot file");
    }
    let mut sum = Adler32::new();
    sum.update(&header);
    let mut buf = vec![0; files::AT_ONCE];
    let mut held = 0;
    loop {
        let count = match file.read(buf.get_mut(held..).unwrap_or_default()) {
            Ok(0) => break,
            Ok(count) => count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        let all = held + count;
        let ready = all.saturating_sub(HELD);
        let piece = buf.get(..ready).unwrap_or_default();
        sum.update(piece);
        give(piece)?;
        buf.copy_within(ready..all, 0);
        held = all - ready;
    }
    let rest = buf.get(..held).unwrap_or_default();
    for end in ENDS {
        let Some((body, after)) = held.checked_sub(end).and_then(|at| rest.split_at_checked(at)) else { continue };
        let mut sum = sum;
        sum.update(body);
        let seal = [&i64::from(sum.value()).to_be_bytes(), MARK].concat();
        if body.ends_with(MARK) && after.starts_with(&seal) {
            return give(body);
        }
    }
    wrong("the file has a wrong checksum or is incomplete")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::compression::Compressor;
    use std::fs;
    use std::io::Write as _;
    use zebu_core::disk::snapshot::{Snapshot, SnapshotDigest, SnapshotWriter};
    use zebu_core::id::Zxid;
    use zebu_core::tree::Tree;

    fn read_all(path: &Path) -> io::Result<Vec<u8>> {
        let mut out = Vec::new();
        read(path, Compression::None, &mut |piece| {
            out.extend_from_slice(piece);
            Ok(())
        })?;
        Ok(out)
    }

    #[test]
    fn the_body_is_read_only_from_valid_files() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("snapshot.0");
        let body = Tree::new().write_body();
        let digest = SnapshotDigest { zxid: Zxid(1), version: 2, tree: 0x12f };
        for digest in [None, Some(digest)] {
            let file = SnapshotWriter::around(&body, digest);
            assert!(Snapshot::open(file.clone()).is_ok());
            fs::write(&path, &file).expect("written");
            assert_eq!(read_all(&path).expect("whole"), body);
            // As ZooKeeper 3.9 writes it: the last zxid, sealed.
            let mut newer = [&file[..], &[0, 0, 0, 0, 0, 0, 0, 9]].concat();
            let seal = i64::from(zebu_core::disk::adler::adler32(&newer)).to_be_bytes();
            newer.extend(seal.iter().chain(MARK));
            fs::write(&path, &newer).expect("written");
            assert_eq!(read_all(&path).expect("whole"), body);
            for at in (0..file.len()).step_by(7) {
                let mut bad = file.to_vec();
                bad[at] ^= 4;
                fs::write(&path, &bad).expect("written");
                // The digest is not sent, nor is what seals it.
                let is_sent = at < HEADER + body.len() + 13 && !(8..HEADER).contains(&at);
                assert!(!is_sent || read_all(&path).is_err(), "a changed byte at {at}");
                fs::write(&path, &file[..at]).expect("written");
                assert!(at >= HEADER + body.len() + 13 || read_all(&path).is_err(), "cut at {at}");
            }
        }
    }

    #[test]
    fn a_large_body_is_read_in_pieces() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("snapshot.0");
        // Only the seal and the marks count.
        let body: Vec<u8> = (0..3_000_000u32).map(|n| (n ^ (n >> 9)) as u8).chain(MARK.iter().copied()).collect();
        let file = SnapshotWriter::around(&body, None);
        for compression in [Compression::None, Compression::Gzip, Compression::Snappy] {
            let mut packer = Compressor::new(Vec::new(), compression).expect("begun");
            packer.write_all(&file).expect("written");
            fs::write(&path, packer.finish().expect("ended")).expect("written");
            let (mut read_back, mut longest) = (Vec::new(), 0);
            let done = read(&path, compression, &mut |piece| {
                longest = longest.max(piece.len());
                read_back.extend_from_slice(piece);
                Ok(())
            });
            assert!(done.is_ok() && read_back == body && longest <= files::AT_ONCE, "{compression:?}");
        }
    }
}
