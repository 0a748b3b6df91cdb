//! Files in memory. Like the product, it gives the places only the files that they ask for.

use std::collections::BTreeMap;

use places::{Access, Entry, Files, Outcome, Places, Wish};
use serde_json::{Value, json};

#[derive(Clone)]
pub struct Repository {
    pub places: Places,
    pub files: BTreeMap<String, String>,
}

pub fn revoke(subject: &str, target: &str) -> Wish {
    Wish { access: Access { subject: subject.into(), target: target.into() }, attributes: None, skips_unreadable: false }
}

pub fn grant(subject: &str, target: &str, attributes: Value) -> Wish {
    Wish { attributes: attributes.as_object().cloned(), ..revoke(subject, target) }
}

impl Repository {
    pub fn new(places: Value, files: &[(&str, &str)]) -> Self {
        Self::of(Places::parse(&places).unwrap(), files)
    }

    pub fn of(places: Places, files: &[(&str, &str)]) -> Self {
        Self { places, files: files.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned())).collect() }
    }

    pub fn sources(&self, wishes: &[Option<&Wish>]) -> Files {
        let mut files = Files::new();
        for wish in wishes {
            let sources = self.places.sources(*wish);
            let is_listed = |path: &str| {
                let parent = path.rsplit_once('/').map_or("", |(parent, _)| parent);
                let has = |(folder, deep): (&String, &bool)| {
                    parent == folder || *deep && (folder.is_empty() || path.starts_with(&format!("{folder}/")))
                };
                sources.folders.iter().any(has)
            };
            let wanted = self
                .files
                .iter()
                .filter(|(path, _)| sources.paths.contains(*path) || is_listed(path) && self.places.is_source(path, *wish));
            files.extend(wanted.map(|(path, text)| (path.clone(), Ok(text.clone()))));
        }
        files
    }

    /// All accesses with their attributes.
    pub fn accesses(&self) -> BTreeMap<Access, Value> {
        let mut entries: BTreeMap<Access, Vec<Entry>> = BTreeMap::new();
        for (path, text) in self.sources(&[None]) {
            for entry in self.places.read(&path, &text.unwrap()).entries {
                entries.entry(entry.access.clone()).or_default().push(entry);
            }
        }
        entries.into_iter().map(|(access, entries)| (access, json!(self.places.attributes(&entries.iter().collect::<Vec<_>>())))).collect()
    }

    pub fn unreadable(&self) -> Vec<String> {
        self.sources(&[None]).into_iter().flat_map(|(path, text)| self.places.read(&path, &text.unwrap()).unreadable).collect()
    }

    pub fn write(&mut self, wishes: &[Wish]) -> Vec<Result<Outcome, String>> {
        let written = self.places.write(&self.sources(&wishes.iter().map(Some).collect::<Vec<_>>()), wishes);
        for (path, text) in written.files {
            match text {
                Some(text) => self.files.insert(path, text),
                None => self.files.remove(&path),
            };
        }
        written.outcomes
    }

    pub fn holds(&self, wish: &Wish) -> Result<(), String> {
        self.places.holds(&self.sources(&[Some(wish)]), std::slice::from_ref(wish)).remove(0)
    }

    /// Writes a wish that must succeed, hold afterwards, and change nothing the second time.
    #[track_caller]
    pub fn does(&mut self, wish: Wish) -> Outcome {
        let outcome = self.write(std::slice::from_ref(&wish)).remove(0).unwrap();
        assert_eq!(self.holds(&wish), Ok(()));
        assert_eq!(self.write(&[wish]).remove(0).unwrap().edits, BTreeMap::new());
        outcome
    }

    /// Writes a wish that must be refused with these words, and change nothing.
    #[track_caller]
    pub fn refuses(&mut self, wish: Wish, words: &str) {
        let before = self.files.clone();
        let why = self.write(std::slice::from_ref(&wish)).remove(0).unwrap_err();
        assert!(why.contains(words), "{why}");
        assert!(self.holds(&wish).is_err());
        assert_eq!(self.files, before);
    }
}
