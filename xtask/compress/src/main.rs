//! Compresses a file of the lab. `cargo xtask lab` runs this program.
//!
//! It is separate from `xtask` because its libraries take long to compile, and `cargo xtask demo` doesn't need them.

mod reorder;
mod similarity;

use std::num::NonZeroU64;
use std::path::PathBuf;
use std::{env, fs, io};

use anyhow::{Context, Result, bail};

const USAGE: &str = "usage: zebu-compress gzip|brotli|reorder INPUT OUTPUT";

fn main() -> Result<()> {
    let arguments: Vec<PathBuf> = env::args_os().skip(1).map(PathBuf::from).collect();
    let [method, input, output] = &arguments[..] else { bail!(USAGE) };
    let bytes = fs::read(input).with_context(|| format!("can't read {}", input.display()))?;
    let result = match method.to_str() {
        Some("gzip") => gzip(&bytes)?,
        Some("brotli") => brotli(&bytes)?,
        Some("reorder") => reorder::functions(&bytes).context("can't reorder the functions of the lab")?,
        _ => bail!(USAGE),
    };
    fs::write(output, result).with_context(|| format!("can't write {}", output.display()))
}

/// Zopfli's output is 5 % smaller than that of gzip at its highest level. More blocks than the default of 15 save another
/// 1 %, because the program consists of very different parts.
fn gzip(bytes: &[u8]) -> Result<Vec<u8>> {
    const ITERATIONS: NonZeroU64 = NonZeroU64::new(5).unwrap();
    let options = zopfli::Options { iteration_count: ITERATIONS, maximum_block_splits: 90, ..Default::default() };
    let mut out = Vec::new();
    zopfli::compress(options, zopfli::Format::Gzip, bytes, &mut out).context("gzip")?;
    Ok(out)
}

fn brotli(bytes: &[u8]) -> Result<Vec<u8>> {
    let mut out = Vec::new();
    let parameters = brotli::enc::BrotliEncoderParams { quality: 11, lgwin: 22, ..Default::default() };
    brotli::BrotliCompress(&mut io::Cursor::new(bytes), &mut out, &parameters).context("brotli")?;
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_text_becomes_small() {
        let text = [b'a'; 10_000];
        assert!(gzip(&text).unwrap().len() < 100 && brotli(&text).unwrap().len() < 100);
    }
}
