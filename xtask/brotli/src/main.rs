//! Writes `FILE.br` for each file that is named.
//!
//! This is not a part of xtask, because it has to be optimised, and the demo should not wait for that.

use std::fs::{self, File};
use std::io;
use std::process::ExitCode;

use brotli::enc::BrotliEncoderParams;

fn main() -> ExitCode {
    for file in std::env::args().skip(1) {
        if let Err(error) = compress(&file) {
            eprintln!("can't compress {file}: {error}");
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}

fn compress(file: &str) -> io::Result<()> {
    // The best quality, and the largest window that browsers know.
    let settings = BrotliEncoderParams { quality: 11, lgwin: 24, ..BrotliEncoderParams::default() };
    let mut compressed = Vec::new();
    brotli::BrotliCompress(&mut File::open(file)?, &mut compressed, &settings)?;
    fs::write(format!("{file}.br"), compressed)
}
