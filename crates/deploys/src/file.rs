//! A file of the branch, which is parsed once for all its keys.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

use edits::{Edit, Format, Refusal, Step};
use model::decide::values::{Kept, Reader};
use model::secrets::{Audience, Origin, Patterns, is_secret};
use places::Places;
use serde_json::Value;

use crate::doubts::Use;

/// A file at one commit, with the settings of its partition.
pub struct File<'f> {
    pub path: &'f str,
    pub text: &'f str,
    pub places: &'f Places,
    pub patterns: &'f Patterns,
    /// The format that the layout declares. `None`: the name of the file shows it.
    pub format: Option<Format>,
    /// A bot writes it.
    pub is_generated: bool,
    /// Who reads a plan with its values.
    pub audience: Audience,
    reader: RefCell<Reader>,
    documents: OnceCell<Result<Vec<Value>, Refusal>>,
    uses: OnceCell<Vec<Vec<Use>>>,
}

/// By path. An error says why the file is not available. A file that does not exist has no entry.
pub type Files<'f> = BTreeMap<&'f str, Result<File<'f>, String>>;

impl<'f> File<'f> {
    pub fn new(path: &'f str, text: &'f str, places: &'f Places, patterns: &'f Patterns, format: Option<Format>) -> Self {
        Self {
            path,
            text,
            places,
            patterns,
            format,
            is_generated: false,
            audience: Audience::Trusted,
            reader: RefCell::default(),
            documents: OnceCell::new(),
            uses: OnceCell::new(),
        }
    }

    /// The same file with another text.
    pub(crate) fn with_text<'t>(&self, text: &'t str) -> File<'t>
    where
        'f: 't,
    {
        File::new(self.path, text, self.places, self.patterns, self.format)
    }

    /// A secret gives only its digest.
    pub(crate) fn value(&self, place: &Edit) -> Kept {
        self.reader.borrow_mut().value(self.places, self.path, self.text, &self.with_format(place), self.patterns)
    }

    /// Whether a plan may quote this value, which is no known secret.
    pub(crate) fn may_quote(&self, at: &[Step], value: &Value) -> bool {
        self.audience == Audience::Trusted
            || !is_secret(at, value, self.patterns.in_file(self.path, Origin::OutsideSecret).read_by(self.audience))
    }

    /// The value as the file has it. It may be a secret.
    pub(crate) fn raw_value(&self, place: &Edit) -> Result<Option<Value>, Refusal> {
        self.reader.borrow_mut().parsed.value_at(self.path, self.text, &self.with_format(place))
    }

    /// With each YAML alias replaced by what it repeats.
    pub(crate) fn documents(&self) -> Result<&[Value], &Refusal> {
        self.documents.get_or_init(|| edits::documents_resolved(self.path, self.text, self.format)).as_deref()
    }

    /// The images that it has several times with one tag.
    pub(crate) fn uses(&self) -> &[Vec<Use>] {
        self.uses.get_or_init(|| Use::groups(self))
    }

    pub(crate) fn has_aliases(&self) -> bool {
        self.reader.borrow_mut().parsed.has_aliases(self.path, self.text, self.format)
    }

    /// Whether the place gets its value through a YAML alias or a merge key.
    pub(crate) fn is_repeated(&self, place: &Edit) -> bool {
        self.has_aliases() && self.reader.borrow_mut().parsed.is_repeated(self.path, self.text, &self.with_format(place))
    }

    pub(crate) fn with_format(&self, place: &Edit) -> Edit {
        Edit { format: place.format.or(self.format), ..place.clone() }
    }
}
