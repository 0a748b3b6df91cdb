//! The parts of an image's reference, and the keys that hold an image, a tag or a version.

pub(crate) mod digests;
mod keys;
pub(crate) mod names;

pub use keys::{KeyKind, holds_only_tag, is_deployed_version, is_image_tag, is_version_key, is_version_of_known_map};

/// A text such as `registry:5000/shop:v2@sha256:4f`. Any text can be read, so a caller must know that it is an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ImageRef<'t> {
    /// Includes the registry.
    pub name: &'t str,
    /// The rest of the text: `:tag`, `@digest`, both or nothing.
    pub version: &'t str,
}

impl<'t> ImageRef<'t> {
    /// A colon before the last slash belongs to the registry's port.
    pub fn of(text: &'t str) -> Self {
        let without_digest = text.split('@').next().unwrap_or(text);
        let last_part = without_digest.rfind('/').unwrap_or(0);
        let name_end = without_digest[last_part..].find(':').map_or(without_digest.len(), |colon| last_part + colon);
        let (name, version) = text.split_at(name_end);
        Self { name, version }
    }

    /// Without the digest behind it.
    pub fn tag(self) -> Option<&'t str> {
        self.version.strip_prefix(':')?.split('@').next()
    }

    /// The name without its registry.
    pub fn repository(self) -> &'t str {
        match self.name.split_once('/') {
            Some((host, rest)) if host.contains(['.', ':']) => rest,
            _ => self.name,
        }
    }

    /// Whether the text is an address such as `http://shop:80`, whose port looks like a tag.
    pub(crate) fn is_address_with_port(self) -> bool {
        self.name.rsplit_once('/').is_some_and(|(start, _)| start.ends_with(":/"))
    }
}

/// Whether the text is a tag, perhaps with a digest behind it.
pub(crate) fn is_tag(text: &str) -> bool {
    let Some((tag, digest)) = text.split_once('@') else { return is_word(text, "_.-") };
    is_word(tag, "_.-") && digest.split_once(':').is_some_and(|(algorithm, hash)| is_word(algorithm, "") && is_word(hash, ""))
}

/// Whether the text is not empty, and has only ASCII letters, digits and these `signs`.
pub(crate) fn is_word(text: &str, signs: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || signs.contains(c))
}

/// Whether a value for a tag is a whole image, or a branch such as `feature/login`.
pub(crate) fn is_more_than_tag(text: &str) -> bool {
    // Some charts take a digest as the tag, or expect the colon in the value.
    let tag = text.split('@').next().unwrap_or_default();
    let rest = ["sha256:", "sha512:", ":"].iter().find_map(|start| tag.strip_prefix(start)).unwrap_or(tag);
    tag.ends_with(':') || rest.contains(['/', ':'])
}

#[cfg(test)]
mod tests {
    use super::ImageRef;

    #[test]
    fn a_port_and_a_digest_are_no_tag() {
        for (text, name, repository, tag) in [
            ("shop", "shop", "shop", None),
            ("acme/shop:v2", "acme/shop", "acme/shop", Some("v2")),
            ("reg:5000/shop", "reg:5000/shop", "shop", None),
            ("reg.io/acme/shop@sha256:4f", "reg.io/acme/shop", "acme/shop", None),
            ("reg:5000/shop:v2@sha256:4f", "reg:5000/shop", "shop", Some("v2")),
        ] {
            let image = ImageRef::of(text);
            assert_eq!((image.name, image.repository(), image.tag()), (name, repository, tag));
            assert_eq!([image.name, image.version].concat(), text);
        }
    }
}
