//! The join file that `zebu init` leaves on the first server of a new ensemble.
//!
//! It lets the other founders start with an empty tree. That must end with the first leader: two machines that are later
//! set up from it would found a second ensemble.

use crate::support::files::{self, FileError};
use serde_json::Value;
use std::path::Path;

/// Its name beside `zoo.cfg`.
pub const NAME: &str = "ensemble.join";

/// Its field that says whether the ensemble is still to be founded.
const IS_NEW: &str = "isNew";

/// Records in the file that the ensemble has been founded.
pub(super) fn end_founding(zoo_cfg: &Path) -> Result<(), FileError> {
    let file = zoo_cfg.with_file_name(NAME);
    let Some(content) = files::read_if_present(&file)? else { return Ok(()) };
    // `zebu init` refuses any other content by itself.
    let Ok(Value::Object(mut fields)) = serde_json::from_slice(&content) else { return Ok(()) };

    if fields.insert(IS_NEW.into(), false.into()) == Some(true.into()) {
        files::write_whole(&file, format!("{:#}\n", Value::Object(fields)).as_bytes())?;
    }
    Ok(())
}
