//! Reads a file that a person gives to a command, in the encodings in which editors and spreadsheets save it.

mod western;

use std::io::Read;
use std::path::Path;

use encoding_rs::UTF_8;
use model::request::unicode_of;

const BYTES_MAX: u64 = 64 * 1024 * 1024;
/// First bytes of the workbooks of Excel and LibreOffice.
const WORKBOOKS: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0"];
const NOT_SURE: &str = "the file is not valid UTF-8, and Muster is not sure of its encoding; save it as UTF-8, or a sheet as \"CSV UTF-8\"";

pub struct Text {
    pub text: String,
    /// The file is not Unicode, so it was read as Windows-1252.
    pub is_guessed: bool,
}

/// Reads a file, or the standard input for `-`.
pub fn read(path: &Path) -> Result<Text, String> {
    let source: Box<dyn Read> = if path == Path::new("-") {
        Box::new(std::io::stdin())
    } else {
        Box::new(std::fs::File::open(path).map_err(|why| why.to_string())?)
    };
    let mut bytes = Vec::new();
    if source.take(BYTES_MAX + 1).read_to_end(&mut bytes).map_err(|why| why.to_string())? as u64 > BYTES_MAX {
        return Err(format!("the file is larger than {} MiB; split it", BYTES_MAX >> 20));
    }
    decoded(&bytes)
}

/// Reads a file of a format that is always Unicode, such as JSON or YAML.
pub fn unicode(path: &Path) -> Result<String, String> {
    let Text { text, is_guessed } = read(path)?;
    if is_guessed { Err("the file is not Unicode; save it as UTF-8".to_owned()) } else { Ok(text) }
}

/// Reads a TOML file of settings, within the limits of all files. An error does not repeat a line, which may contain a secret.
pub fn settings<T: serde::de::DeserializeOwned>(path: &Path) -> Result<T, String> {
    let text = unicode(path).map_err(|why| format!("{} cannot be read: {why}", path.display()))?;
    adapters::config::from_toml(&text).map_err(|why| format!("{} is not valid: {why}", path.display()))
}

pub fn decoded(bytes: &[u8]) -> Result<Text, String> {
    if WORKBOOKS.iter().any(|start| bytes.starts_with(start)) {
        return Err("this is a workbook or an archive, not text; save a sheet as CSV".to_owned());
    }
    let read = match unicode_of(bytes) {
        Ok(text) => Text { text: text.into_owned(), is_guessed: false },
        Err(encoding) if encoding != UTF_8 => return Err(format!("the file is not valid {} text; save it as UTF-8", encoding.name())),
        Err(_) => Text { text: western::text_of(bytes).ok_or(NOT_SURE)?, is_guessed: true },
    };
    if read.text.contains('\0') { Err("the file is not text; save it as UTF-8".to_owned()) } else { Ok(read) }
}

#[cfg(test)]
mod tests {
    use encoding_rs::{EUC_KR, GBK, MACINTOSH, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252, WINDOWS_1254};

    use super::{NOT_SURE, decoded};

    fn sheet(name: &str) -> String {
        format!("subject,target\r\n{name},billing\r\n")
    }

    #[test]
    fn a_short_western_sheet_keeps_its_names() {
        for name in ["hélène", "loïc", "benoît", "søren", "núñez", "þór", "joão", "strauß", "O’Brien", "Gonçalves", "ann,£5 – “paid”"]
        {
            let read = decoded(&WINDOWS_1252.encode(&sheet(name)).0).map(|read| (read.text, read.is_guessed));
            assert_eq!(read, Ok((sheet(name), true)));
        }
    }

    #[test]
    fn a_sheet_in_another_encoding_is_refused() {
        for (name, encoding) in [
            ("Łukasz", WINDOWS_1250),
            ("Jiří.Dvořák", WINDOWS_1250),
            ("Lavrič", WINDOWS_1250),
            ("Çağrı", WINDOWS_1254),
            ("Иван", WINDOWS_1251),
            ("José", MACINTOSH),
            ("田中", SHIFT_JIS),
            ("王伟", GBK),
            ("김민준", EUC_KR),
        ] {
            assert_eq!(decoded(&encoding.encode(&sheet(name)).0).map(|read| read.text), Err(NOT_SURE.to_owned()));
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
            assert_eq!(decoded(file).map(|read| (read.text, read.is_guessed)), Ok((text.to_owned(), at == 0)), "{file:?}");
        }
        for (file, cause) in [(&b"m\xc3\xbcller m\xfcller"[..], "not valid UTF-8"), (b"PK\x03\x04", "as CSV"), (b"\xff\xfen", "UTF-16LE")] {
            assert!(decoded(file).is_err_and(|why| why.contains(cause)), "{file:?}");
        }
    }
}
