//! The trailers with the expiries, holds and build numbers of a commit. A restored database reads them back.
//!
//! Each trailer has fields such as `target=wiki`, with spaces between them. A value has only characters that mean nothing to Git or a
//! forge. All others are percent-encoded.

use std::collections::BTreeMap;

use edits::Edit;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::json;

use super::lines::{INDENT, LINE_MAX, wrapped};
use crate::ids::{OperationId, SubjectId, TargetKey};
use crate::moment::Moment;
use crate::request::ChangedPlace;

const EXPIRY: &str = "Muster-Expiry";
const HOLD: &str = "Muster-Hold";
const BUILD: &str = "Muster-Build";
/// Each commit has it. So a reader can tell a commit without restrictions from one that has lost them, or from one of an older release.
const COUNT: &str = "Muster-Restrictions";
/// It shows that nobody has changed the others.
pub const SEAL: &str = "Muster-Seal";
pub const NAMES: [&str; 5] = [EXPIRY, HOLD, BUILD, COUNT, SEAL];

/// Most bytes of the trailers of one commit.
const BYTES_MAX: usize = 200_000;

const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'/')
    .remove(b':')
    .remove(b',')
    .remove(b'"')
    .remove(b'{')
    .remove(b'}')
    .remove(b'[')
    .remove(b']');

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Restrictions {
    pub expiries: Vec<Expiry>,
    pub files: Vec<MarkedFile>,
    /// How many the commit has, also those without a trailer. `None`: its message does not say it.
    pub count: Option<usize>,
}

/// The expiry of a grant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expiry {
    pub subject: SubjectId,
    pub target: TargetKey,
    pub until: Moment,
    /// The earlier role returns then.
    pub is_temporary: bool,
}

/// The hold or the build number of a change in one file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MarkedFile {
    pub request: OperationId,
    pub subject: SubjectId,
    pub target: TargetKey,
    pub requester: Option<SubjectId>,
    pub path: String,
    /// Without values. `None`: the whole file.
    pub places: Option<Vec<Edit>>,
    pub sequence: Option<u64>,
    pub is_inherited: bool,
    pub is_of_place: bool,
    pub holds: bool,
}

type Fields<'f> = BTreeMap<&'f str, String>;

impl Restrictions {
    /// The trailers, each with the end of its line. If not all fit, the build numbers are omitted first, and the expiries last.
    pub fn to_trailers(&self) -> String {
        let (holds, builds): (Vec<&MarkedFile>, Vec<&MarkedFile>) = self.files.iter().partition(|file| file.holds);
        let trailers = self.expiries.iter().map(Expiry::trailer).chain(holds.into_iter().chain(builds).map(MarkedFile::trailer));

        let mut text = String::new();
        for trailer in trailers {
            if text.len() + trailer.len() <= BYTES_MAX {
                text += &trailer;
            }
        }
        text + &self.count.map(|count| format!("{COUNT}: {count}\n")).unwrap_or_default()
    }

    /// Whether these are surely all that the commit has.
    pub fn is_complete(&self) -> bool {
        self.count == Some(self.expiries.len() + self.files.len())
    }

    /// As Git does, it reads only the last paragraph.
    pub fn of_message(message: &str) -> Self {
        let message = message.replace("\r\n", "\n");
        let paragraph = message.trim_end().rsplit("\n\n").next().unwrap_or_default();
        let unwrapped = paragraph.replace('\u{2060}', "").replace("\\\n  ", "").replace("\n  ", " ");

        let mut all = Self::default();
        for (name, value) in unwrapped.lines().filter_map(|line| line.split_once(": ")) {
            match name {
                EXPIRY => all.expiries.extend(Expiry::of(&fields(value))),
                HOLD | BUILD => all.files.extend(MarkedFile::of(&fields(value), name == HOLD)),
                COUNT => all.count = value.parse().ok(),
                _ => {}
            }
        }
        all
    }

    /// The lines of a message without these trailers.
    pub fn other_lines(message: &str) -> impl Iterator<Item = &str> {
        let mut is_inside = false;
        message.lines().filter(move |line| {
            let begins = line.split_once(':').is_some_and(|(name, _)| NAMES.contains(&name));
            is_inside = begins || is_inside && line.starts_with(' ');
            !is_inside
        })
    }

    pub fn expiry_of(&self, subject: &SubjectId, target: &TargetKey) -> Option<&Expiry> {
        let own =
            self.expiries.iter().filter(|expiry| expiry.subject.folded() == subject.folded() && expiry.target.folded() == target.folded());
        own.min_by_key(|expiry| expiry.until)
    }

    /// The change that has a number or a hold on this place.
    pub fn change_of(&self, path: &str, place: ChangedPlace<'_>) -> Option<&MarkedFile> {
        let has_place =
            |file: &&MarkedFile| file.places.as_ref().is_none_or(|own| own.iter().any(|own| ChangedPlace(Some(own)).touches(place)));
        self.files.iter().filter(|file| file.path == path).filter(has_place).max_by_key(|file| file.holds)
    }
}

impl Expiry {
    fn trailer(&self) -> String {
        let fields = [
            ("until", Some(self.until.to_rfc3339())),
            ("subject", Some(self.subject.to_string())),
            ("target", Some(self.target.to_string())),
            ("temporary", flag(self.is_temporary)),
        ];
        trailer(EXPIRY, &fields)
    }

    fn of(fields: &Fields<'_>) -> Option<Self> {
        Some(Self {
            subject: SubjectId::parse(fields.get("subject")?).ok()?,
            target: TargetKey::parse(fields.get("target")?).ok()?,
            until: Moment::parse(fields.get("until")?).ok()?,
            is_temporary: fields.contains_key("temporary"),
        })
    }
}

impl MarkedFile {
    fn trailer(&self) -> String {
        let fields = [
            ("request", Some(self.request.to_string())),
            ("sequence", self.sequence.map(|number| number.to_string())),
            ("file", Some(self.path.clone())),
            ("places", self.places.as_ref().map(|places| json!(places).to_string())),
            ("by", self.requester.as_ref().map(ToString::to_string)),
            ("subject", Some(self.subject.to_string())),
            ("target", Some(self.target.to_string())),
            ("inherited", flag(self.is_inherited)),
            ("shared", flag(self.is_of_place)),
        ];
        trailer(if self.holds { HOLD } else { BUILD }, &fields)
    }

    fn of(fields: &Fields<'_>, holds: bool) -> Option<Self> {
        Some(Self {
            request: OperationId::parse(fields.get("request")?).ok()?,
            subject: SubjectId::parse(fields.get("subject")?).ok()?,
            target: TargetKey::parse(fields.get("target")?).ok()?,
            requester: fields.get("by").and_then(|name| SubjectId::parse(name).ok()),
            path: fields.get("file")?.clone(),
            places: fields.get("places").map(|places| serde_json::from_str(places)).transpose().ok()?,
            sequence: fields.get("sequence").map(|number| number.parse()).transpose().ok()?,
            is_inherited: fields.contains_key("inherited"),
            is_of_place: fields.contains_key("shared"),
            holds,
        })
    }
}

fn flag(is_set: bool) -> Option<String> {
    is_set.then(|| "yes".to_owned())
}

/// Round brackets stand for square ones, because `[skip-ci]` would skip the pipeline.
fn trailer(name: &str, fields: &[(&str, Option<String>)]) -> String {
    let encoded = |value: &str| utf8_percent_encode(value, ENCODED).to_string().replace('[', "(").replace(']', ")");
    let mut text = String::new();
    let mut line = format!("{name}:");
    for field in fields.iter().filter_map(|(field, value)| Some(format!("{field}={}", encoded(value.as_ref()?)))) {
        if line.len() + field.len() < LINE_MAX {
            line = format!("{line} {field}");
        } else {
            // A long field has its own line, because a break inside a word drops a space that follows it.
            text = text + &wrapped(&line) + "\n";
            line = format!("{INDENT}{field}");
        }
    }
    text + &wrapped(&line) + "\n"
}

fn fields(text: &str) -> Fields<'_> {
    let decoded = |value: &str| percent_decode_str(&value.replace('(', "[").replace(')', "]")).decode_utf8_lossy().into_owned();
    text.split(' ').filter_map(|field| field.split_once('=')).map(|(field, value)| (field, decoded(value))).collect()
}

#[cfg(test)]
mod tests;
