//! Finds the path that a caller probably meant, if a file does not exist.

use edits::{Format, distance};

use crate::paths::folders_above;

/// A path, divided at the first of its names that does not exist.
pub struct MissingName<'p> {
    /// Empty, or with a slash at its end.
    before: &'p str,
    name: &'p str,
    /// Empty, or with a slash at its start.
    after: &'p str,
}

impl<'p> MissingName<'p> {
    /// `None`: the whole path exists.
    pub fn of(path: &'p str, exists: impl Fn(&str) -> bool) -> Option<Self> {
        let missing = folders_above(path).chain([path]).find(|start| !exists(start))?;
        let (before, name) = missing.split_at(missing.rfind('/').map_or(0, |slash| slash + 1));
        Some(Self { before, name, after: &path[missing.len()..] })
    }

    /// The folder that lacks the name; empty for the root.
    pub fn folder(&self) -> &'p str {
        self.before.trim_end_matches('/')
    }

    /// The path with the most similar of the folder's names. The caller must check that it is a file.
    pub fn corrected(&self, names: &[String]) -> Option<String> {
        let similar = names.iter().filter(|name| is_slip(self.name, name));
        let meant = similar.min_by_key(|name| (distance(self.name, name), name.as_str()))?;
        Some(format!("{}{meant}{}", self.before, self.after))
    }
}

fn is_slip(typed: &str, existing: &str) -> bool {
    // Numbered files, such as those of previews, are similar on purpose.
    let without_digits = |name: &str| name.replace(|letter: char| letter.is_ascii_digit(), "");
    if without_digits(typed) == without_digits(existing) {
        return false;
    }

    let typed = typed.to_lowercase();
    let existing = existing.to_lowercase();
    let has_other_extension = stem(&typed) == stem(&existing) && Format::of(&existing).is_some();
    has_other_extension || distance(&typed, &existing) <= (stem(&typed).chars().count() / 3).max(1)
}

fn stem(name: &str) -> &str {
    name.rsplit_once('.').map_or(name, |(stem, _)| stem)
}

#[cfg(test)]
mod tests {
    use super::MissingName;

    #[test]
    fn only_a_likely_typing_error_in_a_path_is_corrected() {
        let names = ["shop.yaml", "shop.md", "pr-7.yaml", "staging"].map(str::to_owned);
        for (typed, meant) in [
            ("apps/shop.yml", Some("apps/shop.yaml")),
            ("apps/shop.json", Some("apps/shop.yaml")),
            ("apps/Shpo.yaml", Some("apps/shop.yaml")),
            ("apps/stagign/cart.yaml", Some("apps/staging/cart.yaml")),
            ("apps/cart.yaml", None),
            ("apps/pr-8.yaml", None),
        ] {
            let missing = MissingName::of(typed, |path| path == "apps").expect("a missing name");
            assert_eq!((missing.folder(), missing.corrected(&names).as_deref()), ("apps", meant), "{typed}");
        }
    }
}
