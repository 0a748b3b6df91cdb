//! Pairs the tag of an image with the digest beside it.

use crate::{Edit, Step, parts};

/// Whether these are the places of a tag and of the digest beside it, which must change together.
pub fn belong_together(a: &Edit, b: &Edit) -> bool {
    let ([parent_a @ .., Step::Key(key_a)], [parent_b @ .., Step::Key(key_b)]) = (parts::split(&a.at).0, parts::split(&b.at).0) else {
        return false;
    };
    (parent_a, a.document, &a.named) == (parent_b, b.document, &b.named) && (is_digest_of(key_a, key_b) || is_digest_of(key_b, key_a))
}

pub(crate) fn is_digest_of(tag: &str, other: &str) -> bool {
    let tag = tag.to_lowercase();
    let stem = if tag == "version" || tag == "image" { Some("") } else { tag.strip_suffix("tag") };
    stem.is_some_and(|stem| matches!(other.to_lowercase().strip_prefix(stem.trim_start_matches("new")), Some("digest" | "sha")))
}
