//! Reads a file that a person gives to a command, in the encodings in which editors and spreadsheets save it.

use std::io::Read;
use std::path::Path;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8};
use model::request::unicode_of;

const BYTES_MAX: u64 = 64 * 1024 * 1024;
/// First bytes of the workbooks of Excel and LibreOffice.
const WORKBOOKS: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0"];
/// The detector takes the domain of a country as a hint. Without one, it reads a short list with `hélène` as Central European.
const WESTERN_EUROPE: &[u8] = b"de";

pub struct Text {
    pub text: String,
    /// The file is not Unicode, and nobody has named its encoding. So its letters with accents may be wrong.
    pub guessed: Option<&'static Encoding>,
}

/// Parses the name of an encoding, such as `windows-1250`.
pub fn encoding(name: &str) -> Result<&'static Encoding, String> {
    let usual = "give windows-1252 (Western Europe, America), windows-1250 (Central Europe), macintosh, or the name of another encoding";
    Encoding::for_label_no_replacement(name.as_bytes()).ok_or_else(|| usual.to_owned())
}

/// Reads a file, or the standard input for `-`. `named` is its encoding if it is not Unicode.
pub fn read(path: &Path, named: Option<&'static Encoding>) -> Result<Text, String> {
    let source: Box<dyn Read> = if path == Path::new("-") {
        Box::new(std::io::stdin())
    } else {
        Box::new(std::fs::File::open(path).map_err(|why| why.to_string())?)
    };
    let mut bytes = Vec::new();
    if source.take(BYTES_MAX + 1).read_to_end(&mut bytes).map_err(|why| why.to_string())? as u64 > BYTES_MAX {
        return Err(format!("the file is larger than {} MiB; split it", BYTES_MAX >> 20));
    }
    decoded(&bytes, named)
}

/// Reads a file of a format that is always Unicode, such as JSON or YAML.
pub fn unicode(path: &Path) -> Result<String, String> {
    let Text { text, guessed } = read(path, None)?;
    if guessed.is_some() { Err("the file is not Unicode; save it as UTF-8".to_owned()) } else { Ok(text) }
}

/// Reads a TOML file of settings, within the limits of all files. An error does not repeat a line, which may contain a secret.
pub fn settings<T: serde::de::DeserializeOwned>(path: &Path) -> Result<T, String> {
    let text = unicode(path).map_err(|why| format!("{} cannot be read: {why}", path.display()))?;
    adapters::config::from_toml(&text).map_err(|why| format!("{} is not valid: {why}", path.display()))
}

fn decoded(bytes: &[u8], named: Option<&'static Encoding>) -> Result<Text, String> {
    if WORKBOOKS.iter().any(|start| bytes.starts_with(start)) {
        return Err("this is a workbook or an archive, not text; save a sheet as CSV".to_owned());
    }
    let invalid = |encoding: &'static Encoding| format!("the file is not valid {} text; save it as UTF-8", encoding.name());
    let read = match unicode_of(bytes) {
        Ok(text) => Text { text: text.into_owned(), guessed: None },
        Err(encoding) if encoding != UTF_8 || has_letter_of_utf_8(bytes) => return Err(invalid(encoding)),
        Err(_) => {
            let encoding = named.unwrap_or_else(|| guess(bytes));
            let text = encoding.decode_without_bom_handling_and_without_replacement(bytes).ok_or_else(|| invalid(encoding))?;
            Text { text: text.into_owned(), guessed: named.is_none().then_some(encoding) }
        }
    };
    if read.text.contains('\0') { Err("the file is not text; save it as UTF-8".to_owned()) } else { Ok(read) }
}

/// Such a file has parts in two encodings. In any guess, that letter would become two wrong letters of a name.
fn has_letter_of_utf_8(bytes: &[u8]) -> bool {
    bytes.utf8_chunks().any(|chunk| !chunk.valid().is_ascii())
}

fn guess(bytes: &[u8]) -> &'static Encoding {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    detector.guess(Some(WESTERN_EUROPE), Utf8Detection::Deny)
}

#[cfg(test)]
mod tests {
    use encoding_rs::{WINDOWS_1251, WINDOWS_1252};

    use super::decoded;

    #[test]
    fn a_short_sheet_of_windows_keeps_its_names() {
        let western = ["hélène", "loïc", "benoît", "søren", "núñez", "þór", "joão", "strauß"].map(|name| (name, WINDOWS_1252));
        for (name, encoding) in western.into_iter().chain([("иванов", WINDOWS_1251)]) {
            let text = format!("subject,target\r\n{name},billing\r\n");
            let read = decoded(&encoding.encode(&text).0, None).map(|read| (read.text, read.guessed));
            assert_eq!(read, Ok((text, Some(encoding))));
        }
    }

    #[test]
    fn every_usual_encoding_gives_the_same_text() {
        let text = "name\r\nmüller\r\n";
        let utf_16 = |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        let mut files = vec![b"name\r\nm\xfcller\r\n".to_vec()];
        for text in [text.to_owned(), format!("\u{feff}{text}")] {
            files.extend([utf_16(&text, u16::to_le_bytes), utf_16(&text, u16::to_be_bytes), text.into_bytes()]);
        }
        for (at, file) in files.iter().enumerate() {
            assert_eq!(decoded(file, None).map(|read| (read.text, read.guessed.is_some())), Ok((text.to_owned(), at == 0)), "{file:?}");
        }
        for (file, cause) in [(&b"m\xc3\xbcller m\xfcller"[..], "not valid UTF-8"), (b"PK\x03\x04", "as CSV"), (b"\xff\xfen", "UTF-16LE")] {
            assert!(decoded(file, None).is_err_and(|why| why.contains(cause)), "{file:?}");
        }
    }
}
