//! Limits for the content of one request, and for the file that is written for it.

use std::io;

use edits::AsWritten;

use super::{Change, Request};
use crate::paths;

/// Most levels of nested lists and objects, in attributes and in the values of edits.
pub const NESTING_MAX: usize = 32;
/// Most bytes in the file that a grant without its own change writes. The file indents each line, so it can be many times larger than the
/// body.
pub const WRITTEN_BYTES_MAX: usize = 1024 * 1024;

/// The problem of a value with more than [`NESTING_MAX`] levels. `what` is the name of the value.
pub(super) fn too_deep(what: &str) -> String {
    format!("{what} has more than {NESTING_MAX} nested levels of lists and objects; use fewer levels")
}

impl Change {
    /// Checks the sizes on which the work of a round depends. An older release may have stored a change past these limits.
    pub fn check_sizes(&self) -> Result<(), String> {
        for file in self.all_edits().chain(self.expects()) {
            paths::check_size(&file.path)?;
            file.edit.check_steps().map_err(|why| format!("{}: {why}", file.path))?;
        }
        self.all_files().map(|file| file.path.as_str()).chain(self.read_paths()).try_for_each(paths::check_size)
    }
}

/// Bytes of [`Request::template_file`], counted without creating the text.
pub(super) fn template_bytes(request: &Request) -> Result<usize, String> {
    let mut counted = Counted(0);
    let is_counted = serde_json::to_writer_pretty(&mut counted, &AsWritten(&request.template_value())).is_ok();
    let line_end = 1;
    match counted.0 + line_end {
        bytes if is_counted && bytes <= WRITTEN_BYTES_MAX => Ok(bytes),
        _ => Err(format!("the attributes make a file of more than {WRITTEN_BYTES_MAX} bytes, which is the limit; send less")),
    }
}

/// Counts the written bytes, and returns an error above the limit.
struct Counted(usize);

impl io::Write for Counted {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len();
        if self.0 > WRITTEN_BYTES_MAX { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(bytes.len()) }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::{Value, json};

    fn parse(attributes: &Value) -> Result<Request, Vec<String>> {
        let body = json!({ "subject_id": "a", "target_key": "t", "action": "grant", "attributes": attributes });
        Request::parse(body.to_string().as_bytes())
    }

    /// A list in a list in a list, as an attribute.
    fn nested(levels: usize) -> Value {
        json!({ "a": (1..levels).fold(json!([]), |inner, _| json!([inner])) })
    }

    #[test]
    fn attributes_can_nest_up_to_the_stated_limit() {
        assert!(parse(&nested(NESTING_MAX)).is_ok());
        assert!(parse(&nested(NESTING_MAX + 1)).unwrap_err()[0].contains("32 nested levels"));
        let edit = |levels| json!({ "path": "a.yaml", "at": ["x"], "set": nested(levels)["a"] });
        let body = |levels| json!({ "subject_id": "a", "target_key": "t", "action": "grant", "change": { "edits": [edit(levels)] } });
        assert!(Request::parse(body(NESTING_MAX - 1).to_string().as_bytes()).is_ok());
        assert!(Request::parse(body(NESTING_MAX + 1).to_string().as_bytes()).unwrap_err()[0].contains("32 nested levels"));
    }

    #[test]
    fn steps_and_folders_are_accepted_up_to_their_limits() {
        let parse = |folders: usize, steps: usize| {
            let edit = json!({ "path": "a/".repeat(folders) + "a.yaml", "at": vec!["a"; steps], "set": "v1", "create": true });
            Request::parse(json!({ "action": "change", "change": { "edits": [edit] } }).to_string().as_bytes()).map(drop)
        };
        assert_eq!(parse(64, 100), Ok(()));
        for (folders, steps, said) in [(65, 1, "64 folders"), (100_000, 1, "1024 bytes"), (1, 101, "101 steps, but the limit is 100")] {
            let problems = parse(folders, steps).unwrap_err();
            assert!(problems.len() == 1 && problems[0].starts_with("change.edits[0]") && problems[0].ends_with(said), "{problems:?}");
        }
    }

    #[test]
    fn the_size_limit_applies_to_the_file_and_not_to_the_body() {
        let flat = parse(&json!({ "role": "reader", "groups": ["a", "b"] })).unwrap();
        assert_eq!(template_bytes(&flat).unwrap(), flat.template_file().len());
        // At 30 levels, a number that takes two bytes in the body takes a line of about sixty bytes in the file.
        let deep = |numbers: usize| json!({ "a": (1..30).fold(json!(vec![1; numbers]), |inner, _| json!([inner])) });
        let small = parse(&deep(10_000)).unwrap();
        assert!(small.bytes > 600_000 && small.template_file().len() == small.bytes);
        assert!(parse(&deep(20_000)).unwrap_err()[0].contains("1048576 bytes"));
    }
}
