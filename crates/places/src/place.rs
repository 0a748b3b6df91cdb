//! One place, after parsing.

use edits::{Action, Edit, Format, Order, Step, folded};
use serde_json::Value;

use crate::form::Form;
use crate::scan::Node;
use crate::text::{Capture, Marks, Mode, Part, ROLE, SUBJECT, TARGET, Text, scalar};
use crate::{Access, Attributes};

/// The step of `at` that enters a YAML document inside a text.
pub(crate) const YAML: &str = "|yaml";

/// The list to which a revoke adds the person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Leavers {
    /// The index of the list's place.
    pub index: usize,
    /// Only the person's last access counts.
    pub only_last: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Place {
    /// The position in `Places::all`.
    pub index: usize,
    pub purpose: Purpose,
    /// `path` as written.
    pub pattern: String,
    pub path: Text,
    /// `false` for leavers and records that are in the files of their place.
    pub has_own_path: bool,
    /// The way to the list, or to the map with the entries.
    pub at: Vec<Way>,
    pub shape: Shape,
    pub target: Text,
    pub role: Option<String>,
    pub format: Option<Format>,
    /// Folded patterns.
    pub except: Vec<Text>,
    /// Folded patterns of names.
    pub not_persons: Vec<Text>,
    pub order: Option<Order>,
    pub requires: Option<Text>,
    pub leavers: Option<Leavers>,
    /// The index of the records, and the value of a new one.
    pub record: Option<(usize, Form)>,
    pub anchors: bool,
    pub removes_empty: bool,
    pub template: Option<Template>,
}

/// Leavers and records are read like accesses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Accesses,
    Leavers,
    Records,
}

/// One step of `at`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Way {
    Key(Text),
    Item(Form),
    AnyDepth,
    Yaml,
}

/// What an entry is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Shape {
    File,
    /// A list item with one of these forms.
    Item(Vec<Form>),
    /// A key with its value.
    Pair(Text, Form),
}

/// What only an `entry_template` has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Template {
    pub value: Value,
    pub by: Option<String>,
    pub document: Option<usize>,
    pub create: bool,
}

impl Way {
    pub fn captures(&self) -> Vec<&Capture> {
        match self {
            Self::Key(text) => text.captures().collect(),
            Self::Item(form) => form.captures().collect(),
            Self::AnyDepth | Self::Yaml => Vec::new(),
        }
    }

    pub fn has(&self, name: &str) -> bool {
        self.captures().iter().any(|capture| capture.name == name)
    }

    pub fn has_wildcard(&self) -> bool {
        match self {
            Self::Key(text) => text.has_wildcard(),
            Self::Item(form) => form.texts().iter().any(|text| text.has_wildcard()),
            Self::AnyDepth => true,
            Self::Yaml => false,
        }
    }

    /// The step for these marks. `Err`: the name of a capture without a value.
    pub fn fill(&self, marks: &Marks) -> Result<Step, String> {
        match self {
            Self::Key(text) => text.fill(marks).map(Step::Key),
            Self::Item(form) => Ok(Step::Item(form.fill(marks)?.as_object().cloned().unwrap_or_default())),
            Self::AnyDepth => Ok(Step::Key("**".to_owned())),
            Self::Yaml => Ok(Step::Key(YAML.to_owned())),
        }
    }
}

fn fits_any(patterns: &[Text], name: &str) -> bool {
    patterns.iter().any(|pattern| !pattern.matches(&folded(name), &Marks::new(), Mode::Key).is_empty())
}

impl Place {
    /// A place in which each file is an access.
    pub fn of_files(pattern: &str, path: Text) -> Self {
        Self {
            index: 0,
            purpose: Purpose::Accesses,
            pattern: pattern.to_owned(),
            path,
            has_own_path: true,
            at: Vec::new(),
            shape: Shape::File,
            target: Text(vec![Part::Capture(Capture { name: TARGET.to_owned(), is_id: true, ..Capture::default() })]),
            role: None,
            format: None,
            except: Vec::new(),
            not_persons: Vec::new(),
            order: None,
            requires: None,
            leavers: None,
            record: None,
            anchors: false,
            removes_empty: false,
            template: None,
        }
    }

    pub fn forms(&self) -> &[Form] {
        match &self.shape {
            Shape::File => &[Form::Any],
            Shape::Item(forms) => forms,
            Shape::Pair(_, form) => std::slice::from_ref(form),
        }
    }

    /// The captures that say where an entry is: those of `path` and `at`.
    pub fn location(&self) -> impl Iterator<Item = &Capture> {
        let key = if let Shape::Pair(key, _) = &self.shape { Some(key) } else { None };
        self.path.captures().chain(self.at.iter().flat_map(Way::captures)).chain(key.into_iter().flat_map(Text::captures))
    }

    pub fn captures(&self) -> impl Iterator<Item = &Capture> {
        self.location().chain(self.forms().iter().flat_map(Form::captures))
    }

    /// Whether each list of this place belongs to one person.
    pub fn is_below_person(&self) -> bool {
        self.path.has(SUBJECT) || self.at.iter().any(|way| way.has(SUBJECT))
    }

    /// The number of steps of a node up to the one that names the person, if it has that step.
    pub fn steps_to_person(&self, node: &Node) -> Option<usize> {
        node.ends.get(self.at.iter().position(|way| way.has(SUBJECT))?).copied()
    }

    /// The folded target that an entry with these marks requires.
    pub fn required(&self, marks: &Marks) -> Option<String> {
        Some(folded(&self.requires.as_ref()?.fill(marks).ok()?))
    }

    pub fn requires_own_target(&self) -> bool {
        self.requires.as_ref() == Some(&self.target)
    }

    /// The number of steps up to the last wildcard. Muster cannot create them.
    pub fn wild_steps(&self) -> usize {
        self.at.iter().rposition(Way::has_wildcard).map_or(0, |last| last + 1)
    }

    /// The number of steps that a file must have before a grant creates the others. A grant creates no target, except below a person.
    pub fn needed_steps(&self) -> usize {
        if self.template.is_some() || self.path.has(SUBJECT) {
            return self.wild_steps();
        }
        let above = self.at.iter().take_while(|way| !way.has(SUBJECT)).enumerate();
        let target = above.filter(|(_, way)| way.captures().iter().any(|capture| capture.is_id)).last();
        self.wild_steps().max(target.map_or(0, |(last, _)| last + 1))
    }

    /// Whether a grant may create the file, or write a part of the target's name.
    pub fn accepts_new_targets(&self) -> bool {
        let must_exist = |name: &str| self.path.has(name) || self.at[..self.needed_steps()].iter().any(|way| way.has(name));
        let creates_file = self.path.has(SUBJECT) || self.template.as_ref().is_some_and(|template| template.create);
        creates_file || !self.target.captures().all(|capture| must_exist(&capture.name))
    }

    /// Whether the captures of this place can have these values.
    pub fn allows(&self, marks: &Marks) -> bool {
        let allows = |capture: &Capture| marks.get(&capture.name).and_then(scalar).is_none_or(|value| capture.allows(&value));
        self.captures().all(allows) && !self.has_misplaced_slash(marks)
    }

    /// Whether a part of the target has a `/`, but is one name in the path. Only a whole id is written with `%2F`.
    pub fn has_misplaced_slash(&self, marks: &Marks) -> bool {
        let mut parts = self.path.captures().filter(|capture| capture.is_id && !capture.is_deep && !capture.name.starts_with('{'));
        parts.any(|part| marks.get(&part.name).and_then(scalar).is_some_and(|value| value.contains('/')))
    }

    pub fn is_excepted(&self, target: &str) -> bool {
        fits_any(&self.except, target)
    }

    pub fn is_person(&self, name: &str) -> bool {
        !fits_any(&self.not_persons, name)
    }

    /// The values of the captures for which this place has the access. Empty: it cannot have this target.
    pub fn marks_of(&self, access: &Access) -> Vec<Marks> {
        if self.is_excepted(&access.target) {
            return Vec::new();
        }
        let person = Marks::from([(SUBJECT.to_owned(), access.subject.as_str().into())]);
        let mut found = self.target.matches(&access.target, &person, Mode::Name);
        found.retain(|marks| self.allows(marks));
        found
    }

    /// The attributes of an entry with these marks.
    pub fn attributes(&self, marks: &Marks) -> Attributes {
        let is_attribute = |name: &str| name != SUBJECT && !name.starts_with('*') && !self.target.has(name);
        let captured = marks.iter().filter(|(name, _)| is_attribute(name)).map(|(name, value)| (name.clone(), value.clone()));
        captured.chain(self.role.iter().map(|role| (ROLE.to_owned(), role.as_str().into()))).collect()
    }

    /// The roles that this place allows, if it limits them.
    pub fn roles(&self) -> Vec<&str> {
        let captured = self.captures().filter(|capture| capture.name == ROLE && !capture.is_id).flat_map(|capture| &capture.choices);
        self.role.iter().chain(captured).map(String::as_str).collect()
    }

    pub fn format_of(&self, path: &str) -> Option<Format> {
        self.format.or_else(|| Format::of(path))
    }

    /// An edit of a file of this place.
    pub fn edit(&self, document: Option<usize>, at: Vec<Step>, action: Action) -> Edit {
        Edit {
            at,
            action,
            was: None,
            format: self.format,
            document,
            named: None,
            create: false,
            any_case: false,
            order: None,
            anchors: self.anchors,
            anchored_value: false,
        }
    }

    /// The path and `at` for people to read.
    pub fn show(&self, marks: &Marks) -> String {
        let mut text = self.path.show(marks);
        for (done, way) in self.at.iter().enumerate() {
            text.push_str(match (done, way) {
                (0, _) => ": ",
                (_, Way::Item(_)) => "",
                _ => ".",
            });
            text.push_str(&match way {
                Way::Key(key) => key.show(marks),
                Way::Item(form) => {
                    let value = |form: &Form| form.texts().first().map_or_else(|| "…".to_owned(), |text| text.show(marks));
                    format!("[{}]", form.pairs().iter().map(|(key, form)| format!("{key}={}", value(form))).collect::<Vec<_>>().join(", "))
                }
                Way::AnyDepth => "**".to_owned(),
                Way::Yaml => YAML.to_owned(),
            });
        }
        text
    }
}
