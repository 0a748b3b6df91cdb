//! Visits each single value of a file, with the place by which an edit reaches it.

use std::collections::BTreeMap;

use edits::images::ImageRef;
use edits::{Action, Edit, Format, Step};
use serde_json::{Map, Value};

/// The step into a YAML document inside a text.
pub(crate) const INNER: &str = "|yaml";
/// The first of these keys that tells a list item from the others selects it.
const SELECTORS: [&str; 8] = ["name", "alias", "chart", "target.name", "target.kind", "path", "ref", "releaseName"];
/// Items of one list.
const ITEMS_MAX: usize = 2_000;

/// One single value of a file. It may stand behind a YAML alias.
pub(crate) struct Leaf<'l> {
    pub at: &'l [Step],
    pub value: &'l Value,
    /// The map or the list that has the value.
    pub holder: &'l Value,
    /// `false`: no selector tells an item on the way from the others, so `at` lacks that step, and no edit can reach the value.
    pub is_reachable: bool,
    pub root: &'l Value,
    /// `Kind/name` of the object that has the value. In an inline patch, that is the patched object.
    pub object: Option<&'l str>,
    /// The empty place of its document.
    document: &'l Edit,
}

impl Leaf<'_> {
    /// The place of the value, or of this part of its text.
    pub fn place(&self, part: Option<&str>) -> Edit {
        let part = part.map(|part| Step::Key(part.to_owned()));
        Edit { at: self.at.iter().cloned().chain(part).collect(), ..self.document.clone() }
    }

    /// The keys that lead to the value, without the items of lists.
    pub fn keys(&self) -> Vec<&str> {
        keys_of(self.at)
    }
}

pub(crate) fn keys_of(at: &[Step]) -> Vec<&str> {
    at.iter().filter_map(|step| if let Step::Key(key) = step { Some(key.as_str()) } else { None }).collect()
}

pub(crate) fn item(key: &str, value: &str) -> Step {
    Step::Item(Map::from_iter([(key.to_owned(), Value::from(value))]))
}

/// The place of these steps in a file with one document.
pub(crate) fn place_at(at: Vec<Step>) -> Edit {
    Edit {
        at,
        action: Action::Unset,
        was: None,
        format: None,
        document: None,
        named: None,
        create: false,
        any_case: false,
        order: None,
        anchors: false,
        anchored_value: false,
    }
}

pub(crate) fn name_of(document: &Value) -> Option<String> {
    Some(format!("{}/{}", document["kind"].as_str()?, document["metadata"]["name"].as_str()?))
}

/// A number as the file has it, or a text without its quotes.
pub(crate) fn text_of(value: &Value) -> String {
    edits::written(value).or(value.as_str()).map_or_else(|| value.to_string(), str::to_owned)
}

/// `format`: the one that each place must name.
pub(crate) fn visit(documents: &[Value], format: Option<Format>, on_leaf: &mut dyn FnMut(&Leaf<'_>)) {
    let names: Vec<Option<String>> = documents.iter().map(name_of).collect();
    for (number, root) in documents.iter().enumerate() {
        let mut document = Edit { format, ..place_at(Vec::new()) };
        if documents.len() > 1 {
            if names[number].is_some() && names.iter().filter(|name| **name == names[number]).count() == 1 {
                document.named.clone_from(&names[number]);
            } else {
                document.document = Some(number);
            }
        }

        let mut walk = Walk { at: Vec::new(), root, document: &document, object: names[number].clone(), on_leaf: &mut *on_leaf };
        walk.node(root, &Value::Null, true);
    }
}

struct Walk<'w> {
    at: Vec<Step>,
    root: &'w Value,
    document: &'w Edit,
    object: Option<String>,
    on_leaf: &'w mut dyn FnMut(&Leaf<'_>),
}

impl Walk<'_> {
    fn node(&mut self, node: &Value, holder: &Value, is_reachable: bool) {
        match node {
            Value::Object(members) => {
                for (key, value) in members {
                    self.below(Step::Key(key.clone()), value, node, is_reachable);
                }
            }
            Value::Array(items) => self.items(items, node, is_reachable),
            Value::String(text) if self.has_inner_document() => self.inner_document(text, holder, is_reachable),
            value => {
                let object = self.object.as_deref();
                (self.on_leaf)(&Leaf { at: &self.at, value, holder, is_reachable, root: self.root, object, document: self.document });
            }
        }
    }

    fn below(&mut self, step: Step, node: &Value, holder: &Value, is_reachable: bool) {
        self.at.push(step);
        self.node(node, holder, is_reachable);
        self.at.pop();
    }

    fn items(&mut self, items: &[Value], list: &Value, is_reachable: bool) {
        for (node, step) in items.iter().zip(steps_to(items)).take(ITEMS_MAX) {
            match step {
                Some(step) => self.below(step, node, list, is_reachable),
                None => self.node(node, list, false),
            }
        }
    }

    /// Kustomize and Flux have inline patches, and Argo CD has the values of a chart as a text.
    fn has_inner_document(&self) -> bool {
        let keys = keys_of(&self.at);
        matches!(keys[..], [.., "patches" | "patchesJson6902", "patch"] | [.., "helm", "values"]) && !keys.contains(&INNER)
    }

    fn inner_document(&mut self, text: &str, holder: &Value, is_reachable: bool) {
        let documents = edits::documents_resolved("inner.yaml", text, None).unwrap_or_default();
        let [inner] = &documents[..] else { return };

        let target = &holder["target"];
        let target = target["kind"].as_str().zip(target["name"].as_str()).map(|(kind, name)| format!("{kind}/{name}"));
        let outer = self.object.clone();
        if holder["patch"].is_string() {
            self.object = target.or_else(|| name_of(inner));
        }
        self.below(Step::Key(INNER.to_owned()), inner, holder, is_reachable);
        self.object = outer;
    }
}

/// The step to each item. `None`: no selector tells it from the others.
pub(crate) fn steps_to(items: &[Value]) -> Vec<Option<Step>> {
    let selectors: Vec<Vec<(&str, &str)>> = items.iter().map(selectors_of).collect();
    let mut counts = BTreeMap::<(&str, &str), usize>::new();
    for selector in selectors.iter().flatten() {
        *counts.entry(*selector).or_default() += 1;
    }
    selectors.iter().map(|own| own.iter().find(|selector| counts[*selector] == 1).map(|(key, value)| item(key, value))).collect()
}

/// The steps inside the inline patch that has this place. For any other place, all steps.
pub(crate) fn inside_patch(at: &[Step]) -> &[Step] {
    at.windows(2).position(|two| keys_of(two) == ["patch", INNER]).map_or(at, |start| &at[start + 2..])
}

/// If the place is in the value of an operation of a JSON patch: the path of that operation, and the steps inside its value.
pub(crate) fn operation_of(at: &[Step]) -> Option<(&str, &[Step])> {
    match inside_patch(at) {
        [Step::Item(pairs), Step::Key(key), inside @ ..] if key == "value" => {
            Some((pairs.get("path")?.as_str()?.strip_prefix('/')?, inside))
        }
        _ => None,
    }
}

/// The pairs that can select this item. A text is selected by what stands before its version.
fn selectors_of(item: &Value) -> Vec<(&'static str, &str)> {
    if let Some(text) = item.as_str() {
        return Vec::from_iter(before_version(text).map(|beginning| ("^", beginning)));
    }
    let value = |key: &'static str| Some((key, key.split('.').fold(item, |map, step| &map[step]).as_str()?));
    SELECTORS.into_iter().filter_map(value).collect()
}

/// `None` also for an address with a password, because everybody who reads the key would see it.
fn before_version(text: &str) -> Option<&str> {
    let authority = text.split_once("://").and_then(|(_, rest)| rest.split('/').next());
    if authority.and_then(|authority| authority.rsplit_once('@')).is_some_and(|(user, _)| user != "git") {
        return None;
    }
    if let Some(start) = text.find("?ref=") {
        return Some(&text[..start + "?ref=".len()]);
    }
    let image = ImageRef::of(text);
    image.tag().map(|_| &text[..=image.name.len()])
}
