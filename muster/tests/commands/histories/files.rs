//! The files of the team's repository. They are read and edited by lines, without Muster's own editor.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::steps::{APPS, FILES, PERSONS};

/// The only item of the list `hosts` that steps add and remove. As a key, it has its own name as its value.
pub const ITEM: &str = "preview";

/// With this last line, no parser can read a file.
pub const BROKEN: &str = "unfinished: [\n";

/// The beginning of the name of a service that replaces another one.
pub const STRANGER: &str = "till";

const APP: &str = "# The deploy jobs of NAME set these values.
image:
  name: 'registry/NAME'   # not the mirror
  tag: first

worker:
  queue: NAME-orders
  version: first

hosts:
  - NAME.example.com
  - www.NAME.example.com
";
/// A map from persons to roles.
const CORE: &str = "# Ask Abe before you add an admin.
members:
  abe: admin   # the lead
  ada: writer
  ann: reader
  ava: reader
  max: reader
  zoe: writer
";
/// A list for each role.
const WEB: &str = "admin:
  - abe
  - zoe   # on leave

writer:
  - ada
  - owl
  - zed

reader:
  - ali
  - max
";

/// One of [`FILES`], wherever people move it. A move changes only its name, so the judge has nothing to carry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct File {
    pub name: &'static str,
}

impl File {
    pub fn all() -> impl Iterator<Item = Self> {
        FILES.iter().map(|name| Self { name })
    }

    pub fn is_app(self) -> bool {
        APPS.contains(&self.name)
    }

    /// Its first name, and the one to which people move it. For a team, these are the names of its target.
    pub fn stems(self) -> [String; 2] {
        [self.name.to_owned(), format!("{}-new", self.name)]
    }

    pub fn folder(self) -> &'static str {
        match self.name {
            "shop" => "apps/prod",
            "cart" => "apps/us",
            "core" => "teams",
            _ => "groups",
        }
    }

    pub fn paths(self) -> [String; 2] {
        self.stems().map(|stem| format!("{}/{stem}.yaml", self.folder()))
    }

    pub fn places(self) -> impl Iterator<Item = Place> {
        let keys = if self.is_app() { &["tag", "version", ITEM] } else { PERSONS };
        keys.iter().map(move |key| Place { file: self, key })
    }
}

/// A key, the item of a list, or the entry of a person. The value of an entry is its role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub file: File,
    pub key: &'static str,
}

impl Place {
    pub fn all() -> impl Iterator<Item = Self> {
        File::all().flat_map(File::places)
    }

    pub fn of_access(subject: &str, target: &str) -> Option<Self> {
        File::all()
            .find(|file| file.stems().iter().any(|stem| stem == target))?
            .places()
            .find(|place| place.key.eq_ignore_ascii_case(subject))
    }

    /// As commands name it.
    pub fn full_key(self) -> String {
        format!("{}.{}", self.parent(), self.key)
    }

    fn parent(self) -> &'static str {
        match self.key {
            "tag" => "image",
            "version" => "worker",
            ITEM => "hosts",
            _ => "members",
        }
    }

    fn is_on(self, line: &str) -> bool {
        line.trim_start_matches([' ', '-']).split(':').next().is_some_and(|name| name.eq_ignore_ascii_case(self.key))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}", self.key, self.file.name)
    }
}

/// The texts of a commit, by path.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Files(pub BTreeMap<String, String>);

impl Files {
    pub fn first() -> Self {
        let text = |name| match name {
            "core" => CORE.to_owned(),
            "web" => WEB.to_owned(),
            _ => APP.replace("NAME", name),
        };
        Self(File::all().map(|file| (file.paths()[0].clone(), text(file.name))).collect())
    }

    fn is_moved(&self, file: File) -> bool {
        self.0.contains_key(&file.paths()[1])
    }

    pub fn path(&self, file: File) -> String {
        file.paths()[usize::from(self.is_moved(file))].clone()
    }

    pub fn other_path(&self, file: File) -> String {
        file.paths()[usize::from(!self.is_moved(file))].clone()
    }

    pub fn stem(&self, file: File) -> String {
        file.stems()[usize::from(self.is_moved(file))].clone()
    }

    pub fn text(&self, file: File) -> Option<&String> {
        self.0.get(&self.path(file))
    }

    pub fn has(&self, file: File) -> bool {
        self.text(file).is_some()
    }

    /// Whether a step makes this state only for a moment. No later step returns to it.
    pub fn is_passing(&self) -> bool {
        let is_broken = self.0.values().any(|text| text.ends_with(BROKEN));
        let has_stranger = self.0.keys().any(|path| path.contains(STRANGER));
        is_broken || has_stranger || File::all().any(|file| self.has_copy(file))
    }

    /// Whether the file is at both of its paths.
    pub fn has_copy(&self, file: File) -> bool {
        self.0.contains_key(&self.other_path(file))
    }

    pub fn value(&self, place: Place) -> Option<&str> {
        self.values(place).pop()
    }

    /// A valid file has at most one.
    pub fn values(&self, place: Place) -> Vec<&str> {
        let mut values = Vec::new();
        let mut list = "";
        for line in self.text(place.file).into_iter().flat_map(|text| text.lines()) {
            list = line.strip_suffix(':').unwrap_or(list);
            if place.is_on(line) {
                values.push(line.split_once(": ").map_or(if place.key == ITEM { ITEM } else { list }, |(_, value)| value));
            }
        }
        values
    }

    /// A new line goes to the top of its list. Muster adds its lines further down, so Git can merge both without a conflict.
    pub fn set(&mut self, place: Place, value: Option<&str>) {
        if self.values(place) == Vec::from_iter(value) {
            return;
        }
        let path = self.path(place.file);
        let Some(text) = self.0.get_mut(&path) else { return };
        let old = text.lines().position(|line| place.is_on(line));
        let mut lines: Vec<String> = text.lines().filter(|line| !place.is_on(line)).map(str::to_owned).collect();
        if let Some(value) = value {
            let top_of = |list: &str| lines.iter().position(|line| line.strip_suffix(':') == Some(list)).map(|at| at + 1);
            let (at, line) = match (place.file.name, place.key) {
                // Letter case does not count in the name of a person.
                ("web", person) => (top_of(value), format!("  - {}", person.to_uppercase())),
                (_, ITEM) => (top_of(place.parent()), format!("  - {ITEM}")),
                (_, key) => (old.or(top_of(place.parent())), format!("  {key}: {value}")),
            };
            let Some(at) = at else { return };
            lines.insert(at, line);
        }
        *text = lines.join("\n") + "\n";
    }

    /// The places whose values differ, and all places of a file that only one side has.
    pub fn differences(&self, other: &Self) -> BTreeSet<Place> {
        let places = File::all().filter(|file| self.text(*file) != other.text(*file)).flat_map(File::places);
        places.filter(|place| self.has(place.file) != other.has(place.file) || self.values(*place) != other.values(*place)).collect()
    }

    /// The files that both sides have, at different paths.
    pub fn moves(&self, other: &Self) -> BTreeSet<File> {
        File::all().filter(|file| self.has(*file) && other.has(*file) && self.is_moved(*file) != other.is_moved(*file)).collect()
    }

    pub fn without(&self, places: &BTreeSet<Place>) -> Self {
        let mut rest = self.clone();
        places.iter().for_each(|place| rest.set(*place, None));
        rest
    }

    pub fn duplicates(&self) -> Vec<Place> {
        Place::all().filter(|place| self.values(*place).len() > 1).collect()
    }
}
