//! Tells the keys that hold a version from those that hold a setting.

use std::cmp::Ordering;

use edits::Step;
use edits::images::{ImageRef, KeyKind, is_version_key, is_version_of_known_map};
use model::decide::values::stages::stage;
use model::paths::file_name;

/// Each entry of a map or a file with one of these names is a version.
const COLLECTIONS: [&str; 2] = ["version", "versions"];

/// `key` is written as in the history of values.
pub fn is_version(path: &str, key: &str) -> bool {
    if key.ends_with(']') {
        return false;
    }
    if let Some(inner) = named_in_item(key) {
        return is_version(path, &inner);
    }
    let key = key.to_lowercase();
    let mut steps = key.rsplit(['.', ' ']);
    let last = steps.next().unwrap_or_default();
    let parent = steps.next();
    if is_version_key(last) || parent == Some("versions") {
        return true;
    }

    let file = file_name(path).to_lowercase();
    let is_collection = file.split('.').next().is_some_and(|stem| COLLECTIONS.contains(&stem));
    let is_environment = |step: &str| stage(step).is_some();
    if last == "version" {
        return is_collection || parent.is_none_or(is_environment) || is_version_of_known_map(&key);
    }
    is_collection && (parent.is_none_or(is_environment) || is_environment(last))
}

/// The key that a parameter of Argo CD or a JSON patch names, as in `parameters[name=image.tag].value`.
fn named_in_item(key: &str) -> Option<String> {
    let (list, item) = key.strip_suffix("].value")?.rsplit_once('[')?;
    let (_, name) = item.split_once('=')?;
    (list.ends_with("helm.parameters") || list.ends_with("patch.|yaml")).then(|| name.replace('/', "."))
}

/// The steps to the whole value, without the step to a part of its text.
pub(crate) fn whole_value(at: &[Step]) -> &[Step] {
    match at {
        [whole @ .., Step::Key(part)] if part == edits::TAG || part == edits::REF => whole,
        _ => at,
    }
}

/// A key such as `cart.version` is a version only if its file has a chart or an image beside it.
pub(crate) fn may_be_version(path: &str, key: &str) -> bool {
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
pub(crate) fn includes(value: &str, version: &str) -> bool {
    value.strip_prefix(version).is_some_and(|rest| rest.is_empty() || rest.starts_with('@'))
}

/// Whether the text allows several versions of a chart, as `1.x` and `>=1.0.0` do.
pub(crate) fn is_range(text: &str) -> bool {
    text.contains(['*', '^', '~', '<', '>', '|', ',', ' ']) || text.split('.').any(|part| part.eq_ignore_ascii_case("x"))
}

/// Whether a revision of Git is a commit or the tag of a release. Only its form can tell it from a branch.
pub(crate) fn is_release(text: &str) -> bool {
    let begins_with_number = text.trim_start_matches('v').starts_with(|c: char| c.is_ascii_digit());
    !is_range(text) && (begins_with_number || is_hash(text) || !release_numbers(text).is_empty())
}

fn is_hash(text: &str) -> bool {
    text.len() >= 7 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Each `N.N.N` in a text. An IP address has four numbers.
pub(crate) fn release_numbers(text: &str) -> Vec<&str> {
    let runs = text.split(|c: char| !c.is_ascii_digit() && c != '.').map(|run| run.trim_matches('.'));
    runs.filter(|run| run.split('.').count() == 3 && !run.contains("..")).collect()
}

/// The text before the numbers of a version, and these numbers. `None` for a hash, whose digits have no order.
fn numbers(version: &str) -> Option<(&str, Vec<u64>)> {
    let tag = version.split('@').next()?.rsplit(':').next()?;
    let (prefix, rest) = tag.split_at(tag.find(|c: char| c.is_ascii_digit())?);
    let core = rest.split(['-', '+', '_']).next()?;
    if tag.split('-').any(is_hash) && !core.contains('.') {
        return None;
    }
    Some((prefix.trim_end_matches('v'), core.split('.').map(|number| number.parse().ok()).collect::<Option<_>>()?))
}

/// Whether the numbers of the new version are lower than those of the old one. Both may be whole images.
pub fn is_step_down(old: &str, new: &str) -> bool {
    let (Some((old_prefix, old)), Some((new_prefix, new))) = (numbers(old), numbers(new)) else { return false };
    let have_same_form = old_prefix == new_prefix && (old.len() == 1) == (new.len() == 1);
    have_same_form && new.iter().zip(&old).map(|(new, old)| new.cmp(old)).find(|order| order.is_ne()) == Some(Ordering::Less)
}

#[cfg(test)]
mod tests {
    use super::{is_step_down, is_version, is_version_of_service, without_name};
    use model::decide::values::environments::rows;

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
    fn versions_are_compared_as_numbers() {
        for (old, new) in [("1.4.1", "1.4.0"), ("1.10", "v1.9"), ("1.4.1-fix", "1.4.0"), ("build-10", "build-9"), ("a:5000/b:3.0", "2.0")] {
            assert!(is_step_down(old, new) && !is_step_down(new, old), "{old} {new}");
        }
        for (old, new) in [("9876543", "1234567"), ("main-9876543", "main-1234567"), ("42", "1.2.3"), ("pr-9", "build-1"), ("1.4.1", "1.4")]
        {
            assert!(!is_step_down(old, new), "{old} {new}");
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
            ("app.yaml", "helm.parameters[name=image.tag].value", "helm.parameters[name=replicas].value env[name=tag].value"),
            ("versions.yaml", "cart cart.version prod.cart services.cart.prod", "prod.cart.replicas cart.image.repository"),
        ] {
            assert!(versions.split(' ').all(|key| is_version(path, key)), "{versions}");
            assert!(!settings.split(' ').any(|key| is_version(path, key)), "{settings}");
        }
        assert!(is_version("prod/cart/VERSION", "") && !is_version("prod/cart/values.yaml", ""));
    }
}
