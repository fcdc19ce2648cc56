//! Predicts the size of the next snapshot file.

use crate::store::snapshots;
use std::io;
use std::path::{Path, PathBuf};
use zebu_protocol::disk::names::Compression;

/// How well the newest snapshot was compressed.
#[derive(Debug)]
pub(super) struct SnapshotSizes {
    compression: Compression,
    /// The newest file, and its sizes if it can be read.
    newest: Option<(PathBuf, Option<Sizes>)>,
}

#[derive(Clone, Copy, Debug)]
struct Sizes {
    on_disk: u64,
    plain: u64,
}

impl SnapshotSizes {
    pub fn new(compression: Compression) -> SnapshotSizes {
        SnapshotSizes { compression, newest: None }
    }

    /// `plain` is the size without compression. Data that was added since the newest snapshot is assumed not to compress.
    pub fn next(&mut self, newest: Option<(PathBuf, Compression)>, plain: u64) -> u64 {
        let is_alike = |(_, kind): &(PathBuf, Compression)| *kind != Compression::None && *kind == self.compression;
        let Some((path, compression)) = newest.filter(is_alike) else {
            self.newest = None;
            return plain;
        };

        // Only the file tells how much it contains. The tree may be newer, or not loaded yet.
        if self.newest.as_ref().is_none_or(|(known, _)| *known != path) {
            let sizes = Sizes::of(&path, compression).ok();
            self.newest = Some((path, sizes));
        }

        match self.newest.as_ref().and_then(|(_, sizes)| *sizes) {
            Some(then) if plain >= then.plain => then.on_disk + (plain - then.plain),
            Some(then) => (u128::from(then.on_disk) * u128::from(plain) / u128::from(then.plain)).max(1) as u64,
            None => plain,
        }
    }

    /// Whether a snapshot should show how well the new data compresses, before the guess makes the server refuse growth.
    /// Even if it doesn't compress, `free` then has room for the snapshot after it.
    pub fn wants_snapshot(&self, plain: u64, predicted: u64, free: u64) -> bool {
        let known = self.newest.as_ref().and_then(|(_, sizes)| *sizes).map_or(0, |then| then.plain);
        self.compression != Compression::None && plain.saturating_sub(known) > free / 6 && predicted < free / 3
    }
}

impl Sizes {
    fn of(path: &Path, compression: Compression) -> io::Result<Sizes> {
        Ok(Sizes { on_disk: path.metadata()?.len(), plain: snapshots::plain_size(path, compression)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::compression::Compressor;
    use std::fs::File;
    use std::io::Write as _;

    #[test]
    fn the_prediction_does_not_depend_on_the_tree_that_was_seen_first() {
        const PLAIN: u64 = 100_000;
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("snapshot");

        for compression in [Compression::Gzip, Compression::Snappy] {
            let mut out = Compressor::new(File::create(&path).unwrap(), compression).unwrap();
            out.write_all(&vec![7; PLAIN as usize]).unwrap();
            let on_disk = out.finish().unwrap().metadata().unwrap().len();

            for first in [400, PLAIN, 9 * PLAIN] {
                let mut sizes = SnapshotSizes::new(compression);
                let mut next = |plain| sizes.next(Some((path.clone(), compression)), plain);
                next(first);
                assert_eq!([next(PLAIN / 2), next(PLAIN), next(PLAIN + 50)], [on_disk / 2, on_disk, on_disk + 50]);
            }
        }
    }
}
