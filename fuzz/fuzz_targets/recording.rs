//! A file of a recording: as it is, and as the content of frames with correct checksums.

#![no_main]

use libfuzzer_sys::fuzz_target;
use snap::write::FrameEncoder;
use std::error::Error;
use std::io::Write as _;
use zebu_recording::Reader;

fuzz_target!(|bytes: &[u8]| {
    let mut frames = FrameEncoder::new(b"zebu-recording 1 fuzz\n".to_vec());
    frames.write_all(bytes).and_then(|()| frames.flush()).expect("written");

    for file in [bytes, frames.get_ref()] {
        if let (Ok(after_decoding), Ok(after_skipping)) = (entries(file, true), entries(file, false)) {
            assert_eq!(after_decoding, after_skipping);
        }
    }
});

fn entries(file: &[u8], decodes_checkpoint: bool) -> Result<usize, Box<dyn Error>> {
    let mut reader = Reader::new(Box::new(file))?;
    reader.head()?;
    if decodes_checkpoint {
        reader.checkpoint()?;
    } else {
        reader.skip_checkpoint()?;
    }

    let mut count = 0;
    while reader.entry()?.is_some() {
        count += 1;
    }
    Ok(count)
}
