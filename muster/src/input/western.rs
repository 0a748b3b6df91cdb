//! Reads a file that is not Unicode as Windows-1252, unless it may have another encoding. A misread name would give access to nobody.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::WINDOWS_1252;

/// The detector takes the domain of a country as a hint. Without one, it reads a short list with `hélène` as Central European.
const WESTERN_EUROPE: &[u8] = b"de";
/// So many bytes in a row outside of ASCII are a word of another script.
const OTHER_SCRIPT_BYTES: usize = 4;

/// A character outside of ASCII, between its neighbours.
type Form = (char, char, char);

/// `None`: the encoding is not certain.
pub(super) fn text_of(bytes: &[u8]) -> Option<String> {
    let text = WINDOWS_1252.decode_without_bom_handling(bytes).0;
    // A letter of UTF-8 would become two wrong letters of a name.
    let has_utf_8 = bytes.utf8_chunks().any(|chunk| !chunk.valid().is_ascii());
    let has_other_script = bytes.split(u8::is_ascii).any(|run| run.len() >= OTHER_SCRIPT_BYTES);
    if has_utf_8 || has_other_script || forms(&text).any(is_in_no_name) {
        return None;
    }

    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    let agrees = |hint: Option<&[u8]>| detector.guess(hint, Utf8Detection::Deny).decode_without_bom_handling(bytes).0 == text;

    let may_be_icelandic = text.contains(['á', 'ó', 'ú']);
    let has_rare_form = forms(&text.to_lowercase()).any(|form| is_rare(form, may_be_icelandic));
    let is_sure = agrees(None) || agrees(Some(WESTERN_EUROPE)) && !has_rare_form;
    is_sure.then(|| text.into_owned())
}

fn forms(text: &str) -> impl Iterator<Item = Form> {
    let before = [' '].into_iter().chain(text.chars());
    let after = text.chars().skip(1).chain([' ']);
    before.zip(text.chars()).zip(after).map(|((before, own), after)| (before, own, after)).filter(|(_, own, _)| !own.is_ascii())
}

/// What letters of other encodings become, as in `£ukasz`, `JosŽ` and `Lavriè`.
fn is_in_no_name((before, own, after): Form) -> bool {
    match own {
        '£' | '¥' | '¯' | '³' | '¹' | '¼' | '¾' | '¤' | '¢' | '¨' | 'ƒ' | '‡' | '†' | 'ˆ' | '‰' => {
            before.is_alphabetic() || after.is_alphabetic()
        }
        'Š' | 'Ž' | 'Œ' | 'Ÿ' => before.is_lowercase() || before.is_alphabetic() && after.is_lowercase(),
        'è' | 'æ' => before == 'i' && !after.is_alphabetic(),
        _ => own.is_control(),
    }
}

/// What few Western names have, but many misread ones, as in `Dvoøák` and `Çaðrý`.
fn is_rare((before, own, after): Form, may_be_icelandic: bool) -> bool {
    let is_vowel = |letter: char| "aeiouáéíóú".contains(letter);
    match own {
        'ð' | 'þ' | 'ý' => !may_be_icelandic,
        'š' | 'ž' => true,
        'è' => is_vowel(before) && !matches!(before, 'i' | 'u') || !before.is_alphabetic() || is_vowel(after),
        'ø' => is_vowel(after) && after != 'e',
        'æ' => is_vowel(before),
        'ì' => after.is_alphabetic(),
        'ã' => after.is_alphabetic() && !matches!(after, 'o' | 'e'),
        'õ' => after != 'e',
        'œ' => after != 'u',
        'ñ' => !is_vowel(after),
        _ => !before.is_ascii() && !after.is_ascii(),
    }
}
