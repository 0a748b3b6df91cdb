//! The files of the team's repository. They are read and edited by lines, without Muster's own editor.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::steps::{APPS, FILES, PERSONS};

/// The only item of the list `hosts` that steps add and remove. As a key, it has its own name as its value.
pub const ITEM: &str = "preview";

/// With this last line, no parser can read a file.
pub const BROKEN: &str = "unfinished: [\n";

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

/// One of [`FILES`], at its first path or at the path to which people move it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct File {
    pub name: &'static str,
    pub is_moved: bool,
}

impl File {
    pub fn all() -> impl Iterator<Item = Self> {
        FILES.iter().flat_map(|name| [false, true].map(|is_moved| Self { name, is_moved }))
    }

    pub fn is_app(self) -> bool {
        APPS.contains(&self.name)
    }

    pub fn at_other_path(self) -> Self {
        Self { is_moved: !self.is_moved, ..self }
    }

    /// For a team, this is the name of its target.
    pub fn stem(self) -> String {
        format!("{}{}", self.name, if self.is_moved { "-new" } else { "" })
    }

    pub fn path(self) -> String {
        let folder = match self.name {
            "shop" => "apps/eu",
            "cart" => "apps/us",
            "core" => "teams",
            _ => "groups",
        };
        format!("{folder}/{}.yaml", self.stem())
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
        File::all().find(|file| file.stem() == target)?.places().find(|place| place.key.eq_ignore_ascii_case(subject))
    }

    /// The same key or entry at the first path of its file, and at the other one.
    pub fn at_each_path(self) -> [Self; 2] {
        [false, true].map(|is_moved| Self { file: File { is_moved, ..self.file }, ..self })
    }

    /// Stands for the place wherever people move its file.
    pub fn at_first_path(self) -> Self {
        self.at_each_path()[0]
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
        write!(f, "{} in {}", self.key, self.file.path())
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
        Self(File::all().filter(|file| !file.is_moved).map(|file| (file.path(), text(file.name))).collect())
    }

    pub fn text(&self, file: File) -> Option<&String> {
        self.0.get(&file.path())
    }

    pub fn has(&self, file: File) -> bool {
        self.text(file).is_some()
    }

    /// The file with this name at its present path. A deleted file has its first path.
    pub fn find(&self, name: &'static str) -> File {
        File { name, is_moved: self.has(File { name, is_moved: true }) }
    }

    /// The place at the present path of its file.
    pub fn locate(&self, place: Place) -> Place {
        Place { file: self.find(place.file.name), ..place }
    }

    pub fn is_broken(&self) -> bool {
        self.0.values().any(|text| text.ends_with(BROKEN))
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
        let Some(text) = self.0.get_mut(&place.file.path()) else { return };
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

    pub fn without(&self, places: &BTreeSet<Place>) -> Self {
        let mut rest = self.clone();
        places.iter().for_each(|place| rest.set(*place, None));
        rest
    }

    pub fn duplicates(&self) -> Vec<Place> {
        Place::all().filter(|place| self.values(*place).len() > 1).collect()
    }
}
