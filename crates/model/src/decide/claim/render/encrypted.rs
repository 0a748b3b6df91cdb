//! Finds the files that Git encrypts by a filter, such as git-crypt. A forge runs no filter, so Muster would write them in clear text.

use super::BaseFiles;
use super::misfit::Misfit;
use crate::paths::{file_name, folders_above};

const FILE_NAME: &str = ".gitattributes";
/// Each repository chooses the names of its filters. These parts are usual.
const NAME_PARTS: [&str; 10] = ["crypt", "sops", "secret", "vault", "gpg", "pgp", "openssl", "strongbox", "cipher", "agebox"];
const NAME_WORDS: [&str; 2] = ["age", "enc"];

/// The files that can give attributes to this path. A later one overrides an earlier one.
pub fn attribute_files(path: &str) -> impl Iterator<Item = String> {
    std::iter::once(FILE_NAME.to_owned()).chain(folders_above(path).map(|folder| format!("{folder}/{FILE_NAME}")))
}

/// Why the path must not be written.
pub(super) fn encrypted(path: &str, base: &BaseFiles) -> Option<Misfit> {
    let texts = attribute_files(path).filter_map(|file| Some((base.get(&file)?.text.as_ref()?, file)));
    let mut macros = Vec::new();
    let mut found = None;
    for (text, file) in texts {
        let text = match text {
            Ok(text) => text,
            Err(why) => return Some(("path_encrypted", format!("{file} may encrypt {path:?}, and Muster cannot read it: {why}"))),
        };
        let lines = || text.trim_start_matches('\u{feff}').lines().filter_map(pattern_and_attributes);
        for (pattern, attributes) in lines() {
            let defined = pattern.strip_prefix("[attr]").zip(filter_in(attributes, &macros));
            macros.extend(defined);
        }
        for (pattern, attributes) in lines() {
            if let Some(filter) = filter_in(attributes, &macros)
                && matches(pattern, &path[file.len() - FILE_NAME.len()..])
            {
                found = Some((filter, file.clone()));
            }
        }
    }
    let (filter, file) = found.filter(|(filter, _)| encrypts(filter))?;
    Some((
        "path_encrypted",
        format!("{file} encrypts {path:?} with the filter {filter}, which Muster cannot run; commit the file with Git"),
    ))
}

fn pattern_and_attributes(line: &str) -> Option<(&str, &str)> {
    let line = line.trim();
    if line.starts_with(['#', '!']) {
        return None;
    }
    line.strip_prefix('"').map_or_else(|| line.split_once([' ', '\t']), |quoted| quoted.split_once('"'))
}

/// Empty if the attributes turn the filter off. `macros`: the name and the filter of each.
fn filter_in<'t>(attributes: &'t str, macros: &[(&str, &'t str)]) -> Option<&'t str> {
    attributes.split_whitespace().rev().find_map(|attribute| match attribute {
        "filter" | "-filter" | "!filter" => Some(""),
        _ => attribute.strip_prefix("filter=").or_else(|| Some(macros.iter().rfind(|(name, _)| *name == attribute)?.1)),
    })
}

/// A pattern without a slash matches a name in any folder. Git gives braces no meaning.
fn matches(pattern: &str, path: &str) -> bool {
    let compared = if pattern.contains('/') { path } else { file_name(path) };
    let glob = pattern.trim_start_matches('/').replace('{', "\\{").replace('}', "\\}").replace("[[:space:]]", " ");
    !pattern.starts_with("[attr]") && fast_glob::glob_match(glob.as_str(), compared)
}

fn encrypts(filter: &str) -> bool {
    let name = filter.to_lowercase();
    NAME_PARTS.iter().any(|part| name.contains(part)) || name.split(['-', '_']).any(|word| NAME_WORDS.contains(&word))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::{BaseFile, Kind};

    #[test]
    fn the_last_line_of_the_nearest_file_decides() {
        let root = "[attr]hidden filter=sops\n# *.md filter=crypt\nsecrets/** filter=git-crypt diff=git-crypt\r\n*.key\thidden\n\
                    /top.y?ml filter=age\n\"my files/*\" filter=crypt\n*.png filter=image\nsecrets/*.md !filter\n* text=auto\n";
        let file = |text: &str| BaseFile { kind: Kind::File, blob_id: String::new(), sha256: None, text: Some(Ok(text.to_owned())) };
        let base = [(".gitattributes".to_owned(), file(root)), ("secrets/open/.gitattributes".to_owned(), file("/a.yaml -filter"))].into();
        for path in ["secrets/a.yaml", "secrets/.env", "secrets/open/b/a.yaml", "a/b.key", "top.yaml", "my files/a"] {
            assert!(encrypted(path, &base).is_some(), "{path}");
        }
        for path in ["a/secrets/a.yaml", "secrets/open/a.yaml", "secrets/a.md", "a/top.yaml", "a.png", "a.md"] {
            assert_eq!(encrypted(path, &base), None);
        }
    }

    #[test]
    fn attributes_that_muster_cannot_read_stop_the_writes_of_their_folder() {
        let file = BaseFile { kind: Kind::File, blob_id: String::new(), sha256: None, text: Some(Err("it is not UTF-8".to_owned())) };
        let base = [("secrets/.gitattributes".to_owned(), file)].into();

        let (_, message) = encrypted("secrets/a.yaml", &base).expect("a refusal");
        assert_eq!(message, "secrets/.gitattributes may encrypt \"secrets/a.yaml\", and Muster cannot read it: it is not UTF-8");
        assert_eq!(encrypted("apps/a.yaml", &base), None);
    }
}
