//! Says which keys hold an image, a tag or a version. The end of a name is only a guess; the functions below it need more evidence.

use serde_json::Value;

use crate::{Step, parts};

/// What a key probably holds, by the end of its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyKind {
    Tag,
    Digest,
    Image,
    Version,
    Revision,
    Sha,
    /// Another name of a build, such as its commit or its id.
    Build,
    Other,
}

/// The first end that fits decides.
const ENDS: [(&str, KeyKind); 8] = [
    ("tag", KeyKind::Tag),
    ("digest", KeyKind::Digest),
    ("image", KeyKind::Image),
    ("version", KeyKind::Version),
    ("revision", KeyKind::Revision),
    ("sha", KeyKind::Sha),
    ("uid gid", KeyKind::Other),
    ("release build buildnumber build_number rev ref commit hash id", KeyKind::Build),
];
/// Each key of a map with such an end names a release.
const RELEASE_MAPS: [&str; 6] = ["tags", "versions", "images", "releases", "builds", "revisions"];

/// A key with one of these names holds a version. So does one that ends with a word of [`VERSION_ENDS`].
const VERSION_NAMES: [&str; 9] =
    ["tag", "newtag", "chartversion", "chart_version", "appversion", "app_version", "targetrevision", parts::TAG, parts::REF];
/// Of a whole `image`, only the tag is the version.
const VERSION_ENDS: [&str; 4] = ["imagetag", "image_tag", "digest", "image"];
/// The key `version` of such a map, or of an item of such a list, is that of the service or of a chart. Other maps have settings.
const VERSIONED_MAPS: [&str; 7] = ["app", "image", "chart", "chart.spec", "helmcharts", "dependencies", "releases"];

impl KeyKind {
    pub fn of(key: &str) -> Self {
        let key = key.to_lowercase();
        ENDS.iter().find(|(ends, _)| ends.split(' ').any(|end| key.ends_with(end))).map_or(Self::Other, |(_, kind)| *kind)
    }

    /// The kind of the last step.
    pub fn of_place(at: &[Step]) -> Self {
        if let Some(Step::Key(key)) = at.last() { Self::of(key) } else { Self::Other }
    }

    /// Whether its value probably selects what is deployed.
    pub fn selects_release(self) -> bool {
        matches!(self, Self::Tag | Self::Digest | Self::Image | Self::Version | Self::Revision)
    }

    /// Whether the place names a release or a build. Its value is a text, also if the last one had only digits.
    pub(crate) fn names_build(at: &[Step]) -> bool {
        let is_in_map = matches!(at, [.., Step::Key(map), _] if RELEASE_MAPS.iter().any(|end| map.to_lowercase().ends_with(end)));
        is_in_map || Self::of_place(at) != Self::Other
    }
}

/// Whether a promotion copies each key with this name, which is in lower case.
pub fn is_version_key(name: &str) -> bool {
    VERSION_NAMES.contains(&name) || VERSION_ENDS.iter().any(|end| name.ends_with(end))
}

/// Whether a key `version` is that of the service or of a chart. `place` is in lower case, and written as in the history of values.
pub fn is_version_of_known_map(place: &str) -> bool {
    // The key follows the name of a document.
    let Some(parent) = place.strip_suffix(".version") else { return true };
    let parent = parent.strip_suffix(']').and_then(|item| item.rsplit_once('[')).map_or(parent, |(list, _)| list);
    VERSIONED_MAPS.iter().filter_map(|name| parent.strip_suffix(name)).any(|before| before.is_empty() || before.ends_with(['.', ' ']))
}

/// Whether this key of `map` is the tag or the digest of an image, or the version of a chart. `parent` is the map's key, in lower case.
pub fn is_deployed_version(parent: &str, map: &Value, key: &str) -> bool {
    match key {
        "newTag" | "imageTag" | "image_tag" | "chartVersion" | "chart_version" => true,
        "tag" | "digest" => parent.contains("image") || map["repository"].is_string() || map["image"].is_string(),
        "version" | "targetRevision" => map["chart"].is_string() || matches!(parent, "chart" | "dependencies" | "helmcharts"),
        _ => false,
    }
}

/// Whether the keys alone show that this place holds the tag of an image.
pub fn is_image_tag(at: &[Step]) -> bool {
    let [above @ .., Step::Key(key)] = at else { return false };
    let parent = above.iter().rev().find_map(|step| if let Step::Key(parent) = step { Some(parent.to_lowercase()) } else { None });
    key == parts::TAG || KeyKind::of(key) == KeyKind::Tag && is_deployed_version(&parent.unwrap_or_default(), &Value::Null, key)
}

/// Whether this key surely holds nothing but a tag. A key such as `image_tag` may hold a whole image, as `docker build --tag` does.
pub fn holds_only_tag(at: &[Step]) -> bool {
    match at {
        [.., Step::Key(parent), Step::Key(key)] if key == "tag" => parent == "image",
        [.., Step::Key(key)] => key == "newTag",
        _ => false,
    }
}
