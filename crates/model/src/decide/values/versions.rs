//! Tells the keys that hold a version from those that hold a setting.

use edits::images::{ImageRef, KeyKind, is_version_key, is_version_of_known_map};

use super::stages::stage;

/// Each entry of a map or a file with one of these names is a version.
const COLLECTIONS: [&str; 2] = ["version", "versions"];

/// `key` is written as in the history of values.
pub fn is_version(path: &str, key: &str) -> bool {
    if key.ends_with(']') {
        return false;
    }
    let key = key.to_lowercase();
    let mut steps = key.rsplit(['.', ' ']);
    let last = steps.next().unwrap_or_default();
    let parent = steps.next();
    if is_version_key(last) || parent == Some("versions") {
        return true;
    }

    let file = path.rsplit('/').next().unwrap_or(path).to_lowercase();
    let is_collection = file.split('.').next().is_some_and(|stem| COLLECTIONS.contains(&stem));
    let is_environment = |step: &str| stage(step).is_some();
    if last == "version" {
        return is_collection || parent.is_none_or(is_environment) || is_version_of_known_map(&key);
    }
    is_collection && (parent.is_none_or(is_environment) || is_environment(last))
}

/// A key such as `cart.version` is a version only if its file has a chart or an image beside it.
pub(super) fn may_be_version(path: &str, key: &str) -> bool {
    is_version(path, key) || key.ends_with(".version")
}

/// Whether this is `cart.version` of the service `cart`. That is usually the version of its chart, but only the file can tell.
pub fn is_version_of_service(service: &str, key: &str) -> bool {
    key.strip_suffix(".version").is_some_and(|map| map.rsplit(['.', ' ']).next() == Some(service))
}

/// The part of a value that a promotion copies. Of a whole image, that is not its name.
pub fn without_name<'v>(key: &str, value: &'v str) -> &'v str {
    let version = ImageRef::of(value).version;
    if KeyKind::of(key) == KeyKind::Image && !version.is_empty() { version } else { value }
}

/// Whether the value is this version, perhaps with a digest behind it.
pub(super) fn includes(value: &str, version: &str) -> bool {
    value.strip_prefix(version).is_some_and(|rest| rest.is_empty() || rest.starts_with('@'))
}

#[cfg(test)]
mod tests {
    use super::{is_version, is_version_of_service, without_name};
    use crate::decide::values::environments::rows;

    #[test]
    fn the_version_below_the_name_of_a_service_is_its_own() {
        for (path, key, is_own) in [
            ("envs/prod/values.yaml", "cart.version", true),
            ("envs/prod/cart/values.yaml", "cart.version", true),
            ("envs/prod/cart/values.yaml", "postgres.version", false),
            ("envs/prod/cart/values.yaml", "cart.replicas", false),
        ] {
            let (row, _) = &rows(&[(path, key)])[0];
            assert_eq!(is_version_of_service(&row.service(), key), is_own, "{path} {key}");
        }
    }

    #[test]
    fn only_a_whole_image_has_a_name_to_leave_out() {
        assert_eq!(without_name("containers[name=a].image", "reg:5000/a@sha256:1"), "@sha256:1");
        assert_eq!([without_name("image", "reg:5000/a"), without_name("url", "a:1")], ["reg:5000/a", "a:1"]);
    }

    #[test]
    fn tags_digests_and_chart_versions_are_versions_and_settings_are_not() {
        for (path, versions, settings) in [
            ("values.yaml", "image.tag imageTag image.digest spec.chart.spec.version versions.cart", "replicas labels.envTag cart"),
            ("kustomization.yaml", "images[name=a.b/c].newTag resources[^=a].|ref", "images[name=a].newName resources[tag] apiVersion"),
            ("all.yaml", "containers[name=a].image.|tag containers[name=a].image", "db.engine_version imagePullPolicy"),
            ("values.yaml", "version app.version dependencies[name=a.b].version", "postgres.version spec.version flowchart.version"),
            ("versions.yaml", "cart cart.version prod.cart services.cart.prod", "prod.cart.replicas cart.image.repository"),
        ] {
            assert!(versions.split(' ').all(|key| is_version(path, key)), "{versions}");
            assert!(!settings.split(' ').any(|key| is_version(path, key)), "{settings}");
        }
        assert!(is_version("prod/cart/VERSION", "") && !is_version("prod/cart/values.yaml", ""));
    }
}
