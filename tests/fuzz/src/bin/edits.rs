//! Reads any text in any format, and edits it.
//!
//! An input is the name of a format, the file, and a list of edits as JSON, with a zero byte between them.

#![no_main]

use edits::{Edit, Format};

const PATH: &str = "file";

libfuzzer_sys::fuzz_target!(|input: &str| {
    let Some((format, rest)) = input.split_once('\0') else { return };
    let Ok(format) = serde_json::from_value(format.into()) else { return };
    let (text, edits) = rest.rsplit_once('\0').unwrap_or((rest, ""));
    read(text, format);

    let Ok(edits) = serde_json::from_str::<Vec<Edit>>(edits) else { return };
    edit(text, format, edits.into_iter().map(|edit| Edit { format: Some(format), ..edit }).collect());
});

fn read(text: &str, format: Format) {
    let expanded = edits::documents(PATH, text, Some(format));
    let as_written = edits::documents_as_written(PATH, text, Some(format));
    if let Ok(documents) = expanded {
        assert_eq!(as_written.map(|written| written.len()), Ok(documents.len()));
    }
    let _ = edits::settings(text, format);
}

fn edit(text: &str, format: Format, edits: Vec<Edit>) {
    let places = Vec::from_iter(&edits);
    edits::values_at(PATH, text, &places);
    edits::entries_at(PATH, text, &places);
    edits::mistakes(PATH, text, &[&edits]);
    let _ = edits::inverse(PATH, Some(text), &edits);

    let applied = edits::apply(PATH, Some(text), &[edits]);
    let after = applied.text.expect("an edit deletes no file");
    if applied.outcomes[0].as_ref().is_ok_and(|result| result.changed) {
        edits::documents_as_written(PATH, &after, Some(format)).expect("an edited file is readable");
    } else {
        assert_eq!(after, text);
    }
}
