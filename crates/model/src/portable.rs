//! Finds paths that some operating systems cannot check out. Git accepts any name, but Windows and macOS do not.

use icu_normalizer::DecomposingNormalizerBorrowed;

const FORBIDDEN: [char; 7] = ['<', '>', ':', '"', '|', '?', '*'];
/// Windows reads these names as devices, with any extension.
const DEVICES: [&str; 6] = ["con", "prn", "aux", "nul", "conin$", "conout$"];

/// Checks a path that a request creates. The error says which system cannot store it.
pub fn check(path: &str) -> Result<(), String> {
    let refuse = |why: String| Err(format!("path {:.120} {why}, so the repository could not be checked out there", format!("{path:?}")));
    if let Some(character) = path.chars().find(|one| FORBIDDEN.contains(one)) {
        return refuse(format!("contains {character}, which Windows does not allow in names"));
    }
    match path.split('/').find(|part| is_device(part)) {
        Some(part) => refuse(format!("has the part {part:?}, which is the name of a device on Windows")),
        None => Ok(()),
    }
}

fn is_device(part: &str) -> bool {
    let stem = part.split('.').next().unwrap_or_default().trim_end().to_lowercase();
    let numbered = stem.strip_prefix("com").or_else(|| stem.strip_prefix("lpt"));
    DEVICES.contains(&stem.as_str())
        || numbered.is_some_and(|number| matches!(number, "1" | "2" | "3" | "4" | "5" | "6" | "7" | "8" | "9" | "¹" | "²" | "³"))
}

/// A text that is equal for paths that differ only by letter case, or by the encoding of an accent. Windows or macOS treat such paths as
/// one.
pub fn folded(path: &str) -> String {
    DecomposingNormalizerBorrowed::new_nfd().normalize_iter(path.chars()).flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_windows_cannot_store_are_refused() {
        for bad in
            ["a:b", "a?", "a\"b", "a<b", "a>b", "a*b", "a|b", "access/CON", "nul.txt", "Aux.tar.gz", "x/com1/y", "LPT9.yaml", "con .txt"]
        {
            assert!(check(bad).is_err_and(|why| why.contains("Windows")), "{bad}");
        }
        for good in ["access/console", "null.txt", "com10", "com", "auxiliary/x.yaml", "a%3Ab.json", "größe/x.json", "a (1).txt", "lpt0"]
        {
            assert_eq!(check(good), Ok(()), "{good}");
        }
    }

    #[test]
    fn paths_are_compared_without_case_and_unicode_form() {
        assert_eq!(folded("Teams/ÄRZTE.yaml"), folded("teams/a\u{308}rzte.YAML"));
        assert_ne!(folded("a/b"), folded("a/c"));
    }
}
