//! Paths with placeholders. Each placeholder stands for a part of one name, and has the same text in all files of a service.

use edits::Format;

use super::folder_of;

pub(super) const SERVICE: &str = "{service}";
pub(super) const REGION: &str = "{region}";
pub(super) const ENVIRONMENT: &str = "{environment}";
const STAR: &str = "*";
/// More placeholders in one name would make a comparison slow, and its result unclear.
const IN_ONE_NAME_MAX: usize = 2;
const IN_ONE_PATH_MAX: usize = 6;

/// The texts of the placeholders.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Names {
    pub stars: Vec<String>,
    pub service: Option<String>,
    pub region: Option<String>,
}

impl Names {
    pub fn bytes(&self) -> usize {
        self.stars.iter().chain(&self.service).chain(&self.region).map(String::len).sum()
    }

    pub fn with_region(&self, environment: &str) -> String {
        self.region.as_ref().map_or_else(|| environment.to_owned(), |region| format!("{environment}/{region}"))
    }

    /// `None`: the placeholder has another text already.
    fn with(&self, placeholder: &str, text: &str) -> Option<Self> {
        let mut names = self.clone();
        let known = match placeholder {
            SERVICE => &mut names.service,
            REGION => &mut names.region,
            _ => {
                names.stars.push(text.to_owned());
                return Some(names);
            }
        };
        let is_same = *known.get_or_insert_with(|| text.to_owned()) == *text;
        is_same.then_some(names)
    }
}

/// The text before the first placeholder, that placeholder, and the rest.
fn split(pattern: &str) -> Option<(&str, &'static str, &str)> {
    let found = [SERVICE, REGION, STAR].into_iter().filter_map(|placeholder| Some((pattern.find(placeholder)?, placeholder)));
    let (start, placeholder) = found.min()?;
    Some((&pattern[..start], placeholder, &pattern[start + placeholder.len()..]))
}

/// The folder before the first placeholder. Without a placeholder, the whole pattern.
pub(super) fn fixed_beginning(pattern: &str) -> &str {
    split(pattern).map_or(pattern, |(before, ..)| folder_of(before))
}

/// Whether the pattern has each placeholder of a service. Otherwise several services can share its file.
pub(super) fn names_service(pattern: &str, names: &Names) -> bool {
    pattern.matches(STAR).count() == names.stars.len() && pattern.contains(SERVICE) == names.service.is_some()
}

/// The pattern of the folder that has the name of the service, without a final slash. `name` is that of the entry.
///
/// For `prod/{service}.yaml`, that is `prod/{service}`.
pub(super) fn folder_of_service<'p>(pattern: &'p str, name: Option<&str>) -> Option<&'p str> {
    let end_of_name = |name: &str| {
        let is_whole =
            |start: &usize| (*start == 0 || pattern[..*start].ends_with('/')) && pattern[start + name.len()..].starts_with(['/', '.']);
        pattern.match_indices(name).map(|(start, _)| start).find(is_whole).map(|start| start + name.len())
    };
    let end = match name {
        Some(name) => end_of_name(name)?,
        None => [SERVICE, STAR].into_iter().filter_map(|placeholder| Some(pattern.rfind(placeholder)? + placeholder.len())).max()?,
    };
    Some(&pattern[..pattern[end..].find('/').map_or(end, |slash| end + slash)])
}

/// `None`: the path does not fit.
pub(super) fn read(pattern: &str, path: &str) -> Option<Names> {
    if pattern.matches('/').count() != path.matches('/').count() {
        return None;
    }
    let mut names = Names::default();
    for (pattern, name) in pattern.split('/').zip(path.split('/')) {
        names = read_name(pattern, name, names)?;
    }
    Some(names)
}

/// The first placeholder gets the longest text: in `{service}-{region}`, the service of `web-shop-eu` is `web-shop`.
fn read_name(pattern: &str, name: &str, names: Names) -> Option<Names> {
    let Some((before, placeholder, after)) = split(pattern) else { return (pattern == name).then_some(names) };
    let rest = name.strip_prefix(before)?;
    if split(after).is_none() {
        return names.with(placeholder, rest.strip_suffix(after).filter(|text| !text.is_empty())?);
    }
    let mut ends = (1..rest.len()).rev().filter(|end| rest.is_char_boundary(*end));
    ends.find_map(|end| read_name(after, &rest[end..], names.with(placeholder, &rest[..end])?))
}

pub(super) fn fill(pattern: &str, names: &Names) -> String {
    let mut path = String::new();
    let mut stars = names.stars.iter();
    let mut rest = pattern;
    while let Some((before, placeholder, after)) = split(rest) {
        let text = match placeholder {
            SERVICE => names.service.as_ref(),
            REGION => names.region.as_ref(),
            _ => stars.next(),
        };
        path += before;
        path += text.map_or("", String::as_str);
        rest = after;
    }
    path + rest
}

/// The error says what is wrong with a pattern as the team has written it.
pub(super) fn check(pattern: &str, format: Option<Format>) -> Result<(), String> {
    let starred = pattern.replace(ENVIRONMENT, "e").replace(SERVICE, STAR).replace(REGION, STAR);
    if starred.contains(['{', '}']) {
        return Err(format!("{pattern} has an unknown placeholder; write {SERVICE}, {ENVIRONMENT}, {REGION} or *"));
    }
    if starred.contains("**") {
        return Err(format!("{pattern} has two placeholders side by side; * stands for one name, so write one for each folder"));
    }
    if starred.matches('*').count() > IN_ONE_PATH_MAX || starred.split('/').any(|name| name.matches('*').count() > IN_ONE_NAME_MAX) {
        return Err(format!("{pattern} has too many placeholders; a path has at most {IN_ONE_PATH_MAX}, and a name {IN_ONE_NAME_MAX}"));
    }

    let example = starred.replace('*', "a");
    match (Format::of(&example), format) {
        (None | Some(Format::Lines), None) => {
            return Err(format!(
                "{pattern} does not end with the name of a YAML, JSON, TOML or HCL file, such as values.yaml; \
                 for a file with another name, add `format: yaml` to its entry"
            ));
        }
        (Some(shown), Some(declared)) if shown != declared => {
            return Err(format!("{pattern} has the extension of another format than {declared}; give it its own entry"));
        }
        _ => {}
    }
    model::paths::check_path(&example).map_err(|why| why.replacen(&format!("path {example:?}"), pattern, 1))
}
