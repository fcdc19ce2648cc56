//! Where the parts of a valid JSON text stand. `serde_json` keeps no positions.

/// A field, or an item of a list.
pub(crate) struct Part<'a> {
    /// As a JSON pointer: `/steps/0/do`.
    pub path: &'a str,
    /// The byte at which it begins.
    pub offset: usize,
}

/// An object or a list that is open.
struct Level {
    path_length: usize,
    /// How many items a list has so far; `None` for an object.
    items: Option<usize>,
}

/// Visits all parts in the order of the text. Returns the path of the object or list that ended last.
pub(crate) fn walk(text: &[u8], visit: &mut dyn FnMut(Part<'_>)) -> String {
    let (mut path, mut ended) = (String::new(), String::new());
    let mut levels: Vec<Level> = Vec::new();
    let (mut offset, mut begins_part) = (0, false);

    while let Some(&byte) = text.get(offset) {
        let end = if byte == b'"' { closing_quote(text, offset) } else { offset };
        if !byte.is_ascii_whitespace() {
            if begins_part
                && !b"]}".contains(&byte)
                && let Some(level) = levels.last_mut()
            {
                level.enter(&mut path, text.get(offset + 1..end).unwrap_or_default());
                visit(Part { path: &path, offset });
            }
            begins_part = b"{[,".contains(&byte);
        }

        match byte {
            b'{' | b'[' => levels.push(Level { path_length: path.len(), items: (byte == b'[').then_some(0) }),
            b'}' | b']' => {
                path.truncate(levels.pop().map_or(0, |level| level.path_length));
                ended.clone_from(&path);
            }
            _ => {}
        }
        offset = end + 1;
    }
    ended
}

impl Level {
    fn enter(&mut self, path: &mut String, name: &[u8]) {
        path.truncate(self.path_length);
        path.push('/');
        match &mut self.items {
            Some(count) => {
                path.push_str(&count.to_string());
                *count += 1;
            }
            None => path.extend(String::from_utf8_lossy(name).chars().take(MAX_NAME_LENGTH)),
        }
    }
}

/// Longer names are cut. No field has one.
const MAX_NAME_LENGTH: usize = 40;

fn closing_quote(text: &[u8], opening: usize) -> usize {
    let mut offset = opening + 1;
    loop {
        match text.get(offset) {
            Some(b'\\') => offset += 2,
            Some(b'"') | None => return offset,
            Some(_) => offset += 1,
        }
    }
}

/// The line of the part with this path, from 1.
pub(crate) fn line_of(text: &str, path: &str) -> Option<usize> {
    let mut found = None;
    walk(text.as_bytes(), &mut |part| {
        if part.path == path {
            found = Some(part.offset);
        }
    });
    Some(text.get(..found?)?.split('\n').count())
}
