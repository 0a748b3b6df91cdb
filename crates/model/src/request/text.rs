//! Reads the text of a body, in any encoding in which programs send JSON.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

const MARK: char = '\u{feff}';

/// Decodes UTF-8 or UTF-16, with or without a byte order mark. The error is the encoding that the bytes begin with, and then break.
pub fn unicode_of(bytes: &[u8]) -> Result<Cow<'_, str>, &'static Encoding> {
    // JSON and headings begin with an ASCII character, so UTF-16 without a mark has a 0 in its first two bytes.
    let without_mark = match bytes {
        [0, 1..=255, ..] => UTF_16BE,
        [1..=255, 0, ..] => UTF_16LE,
        _ => UTF_8,
    };
    let (text, encoding, has_errors) = without_mark.decode(bytes);
    if has_errors {
        return Err(encoding);
    }
    // A program that reads a mark as text, and saves the file again, writes a second one.
    Ok(if text.starts_with(MARK) { text.trim_start_matches(MARK).to_owned().into() } else { text })
}

/// The error says what the body seems to be.
pub fn text_of(body: &[u8]) -> Result<Cow<'_, str>, String> {
    unicode_of(body).map_err(|encoding| {
        if encoding != UTF_8 {
            return "the body begins as UTF-16, but the rest is not UTF-16; send JSON as UTF-8".to_owned();
        }
        let position = Encoding::utf8_valid_up_to(body) + 1;
        format!("the body is not UTF-8 text from byte {position} on; it may be Latin-1 or compressed; send JSON as UTF-8")
    })
}

/// For a text that is not JSON: the format that it seems to have, and what to send instead. `None`: the format is not known.
pub fn other_than_json(text: &str) -> Option<&'static str> {
    let text = text.trim_start();
    let first = text.lines().next().unwrap_or_default();
    if text.is_empty() {
        return Some("the body is empty; send a JSON object");
    }
    if text.starts_with("```") {
        return Some("the body is a Markdown code block (```); send only the text inside the block");
    }
    if text.starts_with("//") || text.starts_with("/*") || text.starts_with('#') {
        return Some("the body begins with a comment, which JSON does not allow; remove the comment");
    }
    if text.starts_with("--") {
        return Some("the body is a form of several parts (multipart/form-data); send a JSON object");
    }
    if text.starts_with('<') {
        return Some("the body is XML or HTML; send a JSON object");
    }
    if text.starts_with(|one: char| one.is_ascii_alphabetic()) && first.contains('=') {
        return Some("the body is form-encoded (name=value&…); send a JSON object, with curl by --json");
    }
    if text.starts_with("{'") || text.starts_with("{ '") {
        return Some("the body has names in single quotes; JSON needs double quotes");
    }
    if text.contains(['\u{201c}', '\u{201d}', '\u{201e}']) {
        return Some("the body may have typographic quotes (“ ”) that a word processor made; JSON needs \"");
    }
    None
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn utf_8_and_utf_16_json_are_accepted() {
        let text = "{\"note\": \"größe 😀\"}";
        let transactions = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        let little = transactions(u16::to_le_bytes);
        let big = transactions(u16::to_be_bytes);
        let marked = |mark: &[u8], body: &[u8]| [mark, body].concat();
        for body in [
            text.as_bytes().to_vec(),
            marked(&[0xef, 0xbb, 0xbf], text.as_bytes()),
            marked("\u{feff}\u{feff}".as_bytes(), text.as_bytes()),
            marked(&[0xff, 0xfe], &little),
            marked(&[0xfe, 0xff], &big),
            little,
            big,
        ] {
            assert_eq!(text_of(&body).unwrap(), text, "{body:?}");
        }
        assert!(text_of(b"{\"a\": \"gr\xf6\xdfe\"}").unwrap_err().contains("from byte 10 on"));
        assert!(text_of(&[0xff, 0xfe, b'{']).unwrap_err().contains("UTF-16"));
    }

    #[test]
    fn an_error_names_the_format_of_a_body_that_is_not_json() {
        for (text, said) in [
            ("subject_id=a&target_key=b", "form-encoded"),
            ("--x\r\nContent-Disposition: form-data", "several parts"),
            ("<request/>", "XML"),
            (" \n", "empty"),
            ("```json\n{}\n```", "Markdown"),
            ("// a note\n{}", "comment"),
            ("{'subject_id': 'a'}", "single quotes"),
            ("{“subject_id”: “a”}", "typographic"),
        ] {
            assert!(other_than_json(text).unwrap().contains(said), "{text}");
        }
        assert_eq!(other_than_json("{\"a\": 1,}"), None);
    }
}
