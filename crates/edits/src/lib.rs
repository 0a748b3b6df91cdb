//! Changes single entries of files that people wrote, and keeps every other byte.
//!
//! An [`Edit`] names one place in one file and what to do there. [`apply`] does the edits of many members
//! of a batch to one file: it reads the file once, plans all edits together, writes the text, reads the
//! result again, and compares it with the value that the edits should give. A result that differs is never returned.
//!
//! The functions are pure: they use no network, no clock and no random numbers. The same text and the same edits in the same order give the
//! same bytes.
//!
//! Rules that hold for every format:
//! - A change that is already there is a success and changes nothing.
//! - Removing a missing entry is a success too, even if its list or file is missing: `changed` is false.
//! - A list item is selected by its content (`{"name": "core"}`), never by its position: positions change whenever an item is added.
//! - The keys of an added object have the order of its neighbours. Without neighbours, the key of `by` comes first.
//! - A sorted list stays sorted, and a new entry is laid out like its neighbours.

mod advice;
mod assignments;
mod brackets;
mod change;
mod collide;
mod comments;
mod describe;
mod documents;
mod edit;
mod embedded;
mod exchange;
mod expand;
mod format;
mod hcl;
pub mod images;
mod index;
mod json;
mod keep;
mod key;
mod lasting;
mod layout;
mod lines;
mod locate;
mod mistakes;
mod models;
mod names;
mod number;
mod order;
mod parts;
mod plan;
mod read;
mod refusal;
mod restore;
mod rewrite;
mod selector;
mod single;
mod sops;
mod source;
mod splice;
mod syntax;
mod toml;
mod tree;
mod unfit;
mod values;
mod variables;
mod verify;
mod yaml;

pub use advice::Advice;
pub use collide::{PlaceIndex, collide};
pub use describe::{describe, place, value as in_words};
pub use edit::{Action, Edit, Order, Step};
pub use expand::{settings, unquoted};
pub use format::Format;
pub use images::digests::belong_together;
pub use images::names::{is_name_of, name_places};
pub use key::read_key;
pub use lasting::lasting;
pub use mistakes::{TextMistake, may_keep_type, mistakes, two_readings, with_kept_types};
pub use names::{distance, folded, is_same_entry};
pub use number::{AsWritten, is_single, number, rounded, written};
pub use parts::{NAME, REF, TAG};
pub use plan::{Applied, MemberResult, apply, holds, inverse};
pub use read::{
    Parsed, documents, documents_as_written, documents_resolved, entries_at, is_alias, is_repeated, merged, value_at, values_at,
};
pub use refusal::{Cause, NotText, Refusal, text_of};
pub use restore::{Return, restore};
pub use unfit::UnfitValue;

/// A longer file is refused: it takes too much time and memory to read.
pub const MAX_FILE_BYTES: usize = 4 * 1024 * 1024;

/// A file with more entries is refused: reading it takes about half a kilobyte of memory for each entry.
pub const MAX_ENTRIES: usize = 150_000;

/// An edit with more steps in `at` is refused: each step can add a level to the file, and each level takes room on the stack.
pub const MAX_STEPS: usize = 100;
