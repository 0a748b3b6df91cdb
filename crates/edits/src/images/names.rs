//! Pairs the tag of an image with its name, and the version of a chart with its name. A tag has no meaning under another name.

use crate::{Action, Edit, Step, parts};

/// The places that may hold the name for the tag, the digest or the version at this place.
pub fn name_places(tag: &Edit) -> Vec<Edit> {
    let [above @ .., Step::Key(key)] = &tag.at[..] else { return Vec::new() };
    let parent = match above.last() {
        Some(Step::Key(parent)) => parent.to_lowercase(),
        _ => String::new(),
    };

    let (map, names): (&[Step], &[&str]) = match key.as_str() {
        parts::TAG => (above, &[parts::NAME]),
        // A source of Flux.
        "tag" | "digest" if parent == "ref" => (&above[..above.len() - 1], &["url"]),
        "tag" | "digest" if parent.contains("image") => (above, &["registry", "repository", "repo", "name"]),
        "tag" | "digest" => (above, &["registry", "repository", "image", "newName"]),
        "newTag" => (above, &["newName"]),
        "imageTag" => (above, &["image", "imageName", "imageRepository", "imageRegistry"]),
        "image_tag" => (above, &["image", "image_name", "image_repository", "image_registry"]),
        "version" | "targetRevision" => (above, &["chart", "repository", "repoURL"]),
        _ => return Vec::new(),
    };
    let place = |name: &&str| {
        let at = [map, &[Step::Key((*name).to_owned())]].concat();
        Edit { at, action: Action::Unset, was: None, create: false, ..tag.clone() }
    };
    names.iter().map(place).collect()
}

/// Whether the first place holds the name for the tag at the second one.
pub fn is_name_of(name: &Edit, tag: &Edit) -> bool {
    (name.document, &name.named) == (tag.document, &tag.named) && name_places(tag).iter().any(|place| place.at == name.at)
}
