//! Refusals that quote one value. The value stays apart from the words, so that a caller can hide a secret.

use std::fmt;

use serde_json::Value;

use crate::{Advice, Cause, describe};

/// A value of the file or of an edit that does not fit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnfitValue {
    pub value: Value,
    /// The words that the message has instead of the value.
    pub hidden_as: Option<&'static str>,
    why: Unfit,
}

/// `model::secrets::stored` must know the words of each variant, to hide the value in a stored refusal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Unfit {
    LikePath { key: String },
    ReplacesImage { place: String },
    HasEmptyPart,
    LacksPart { part: String },
    InvalidPart { part: String },
    InvalidLine,
}

impl Unfit {
    pub(crate) fn of(self, value: impl Into<Value>) -> Cause {
        Cause::Unfit(Box::new(UnfitValue { value: value.into(), hidden_as: None, why: self }))
    }
}

impl UnfitValue {
    /// Whether the edit could be applied, although its result would be wrong.
    pub(crate) fn is_writable(&self) -> bool {
        !matches!(self.why, Unfit::LacksPart { .. } | Unfit::InvalidPart { .. } | Unfit::InvalidLine)
    }
}

impl fmt::Display for UnfitValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = |words: String| self.hidden_as.map_or(words, str::to_owned);
        let text = self.value.as_str().unwrap_or_default();
        let bare = self.hidden_as.unwrap_or(text);
        let quoted = shown(format!("{text:?}"));
        let reason = match &self.why {
            Unfit::LikePath { key } => format!(
                "there is no such key, and {key}={bare} looks like the path of a file; {}, or {} if the key is right",
                Advice::NamePath,
                Advice::ConfirmNewKey
            ),
            Unfit::ReplacesImage { place } => format!("{quoted} would replace the whole image; its tag is {place}.|tag"),
            Unfit::HasEmptyPart => format!("a part of {quoted} is empty; check the variable that gives it"),
            Unfit::LacksPart { part } => format!("{quoted} has no {part}; set the whole text"),
            Unfit::InvalidPart { part } => format!("{} is not a text that can be a {part}", shown(self.value.to_string())),
            Unfit::InvalidLine => format!("{} is no entry that can stand on a line of its own", shown(describe::value(&self.value))),
        };
        if self.is_writable() { f.write_str(&reason) } else { write!(f, "{}", Cause::NotWritable { reason }) }
    }
}
