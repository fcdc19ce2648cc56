//! Makes the names of the functions that the lab's program imports from its script compress better.
//!
//! wasm-bindgen ends each name with a hash, to make it unique. Hashes can't be compressed, and cost four kilobytes in all.
//! A serial number is unique too. It gets the same length, so that nothing in the program moves.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};

const PREFIX: &str = "__wbg_";
const HASH_DIGITS: usize = 16;

/// The name of the import that this line of the script defines, if that name ends with a hash.
fn defined_name(line: &str) -> Option<&str> {
    let (name, _) = line.split_once(": function")?;
    let (_, hash) = name.strip_prefix(PREFIX)?.rsplit_once('_')?;
    (hash.len() == HASH_DIGITS && hash.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(name)
}

/// Replaces the hashes by serial numbers, in the program and in its script.
///
/// # Errors
/// The script has a name that the program doesn't contain.
pub fn replace_hashes(code: &mut [u8], script: &mut String) -> Result<()> {
    let renamed = |(number, name): (usize, &str)| {
        (name.to_owned(), format!("{}{number:0HASH_DIGITS$}", &name[..name.len() - HASH_DIGITS]))
    };
    let mut names: BTreeMap<_, _> = script.lines().filter_map(defined_name).enumerate().map(renamed).collect();
    for (old, new) in &names {
        *script = script.replace(old, new);
    }
    for at in 0..code.len() {
        if code[at..].starts_with(PREFIX.as_bytes())
            && let Some(old) = names.keys().find(|old| code[at..].starts_with(old.as_bytes())).cloned()
            && let Some(new) = names.remove(&old)
        {
            code[at..at + new.len()].copy_from_slice(new.as_bytes());
        }
    }
    ensure!(names.is_empty(), "the lab's program doesn't import these functions of its script: {:?}", names.keys());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCRIPT: &str =
        "__wbg_new_f249a2a76caa9a55: function() {\n__wbg_new_0249a2a76caa9a5b: function() {\n__wbg_init()";

    #[test]
    fn program_and_script_get_the_same_unique_names() {
        let mut code = b"\x1a__wbg_new_0249a2a76caa9a5b\x1a__wbg_new_f249a2a76caa9a55\0".to_vec();
        let mut script = SCRIPT.to_owned();
        replace_hashes(&mut code, &mut script).unwrap();
        assert_eq!(code, b"\x1a__wbg_new_0000000000000001\x1a__wbg_new_0000000000000000\0");
        assert_eq!(
            script,
            "__wbg_new_0000000000000000: function() {\n__wbg_new_0000000000000001: function() {\n__wbg_init()"
        );
    }

    #[test]
    fn a_name_that_only_the_script_has_is_an_error() {
        let error = replace_hashes(&mut b"__wbg_new_f249a2a76caa9a55".to_vec(), &mut SCRIPT.to_owned()).unwrap_err();
        assert!(error.to_string().contains("__wbg_new_0249a2a76caa9a5b"), "{error}");
    }
}
