//! Why a deploy by name is refused. A job may usually read only one file of its service, so the sentence depends on its reader.

use model::paths::SERVICES_FILE;
use model::request::{ChangedPlace, FileEdit};

use crate::table::{Flaw, shown_path};

#[derive(Debug)]
pub(super) enum Obstacle {
    /// The cause can quote any of these files.
    InFiles {
        paths: Vec<String>,
        cause: String,
    },
    Flaw(Flaw),
    NoOwnFile {
        environment: String,
        path: String,
    },
    /// Only other environments have a key for the image. The reader may know this name of it.
    NoKey(String),
    /// This undeclared file has the image too.
    StaysBehind(String),
    Pinned(Box<FileEdit>),
    NeedsTag(Box<FileEdit>),
    /// Without a layout, Muster cannot override the digest of this shared file.
    GuessedDigest(String),
    NoOverride {
        inherited: Box<FileEdit>,
        last_file: String,
    },
}

impl Obstacle {
    /// It has no path and no content of a file that the reader may not read.
    pub fn in_words_for(self, environment: &str, may_read: &dyn Fn(&str) -> bool) -> String {
        let named = |place: &FileEdit| {
            let key = ChangedPlace(Some(&place.edit));
            if may_read(&place.path) { key.in_words(&place.path) } else { "a key of a file that you may not read".to_owned() }
        };
        match self {
            Self::InFiles { paths, cause } if paths.iter().all(|path| may_read(path)) => cause,
            Self::InFiles { .. } => {
                "Muster cannot use one of its files, and you may not read them all; an operator sees the cause with --dry-run".to_owned()
            }
            Self::Flaw(flaw) => flaw.in_words_for(may_read),
            Self::NoOwnFile { environment, path } => {
                format!("{environment} has no file of its own; add {} by a commit", shown_path(&path, may_read))
            }
            Self::NoKey(image) => format!("no file of {environment} has {image}; add that key by a commit"),
            Self::StaysBehind(path) => {
                format!("{} has the same image, and would keep its version; list it in {SERVICES_FILE}", shown_path(&path, may_read))
            }
            Self::Pinned(place) => {
                format!("{} pins a digest, so a new tag alone would not change the image; give the version as TAG@DIGEST", named(&place))
            }
            Self::NeedsTag(place) => format!("{} needs a tag; give the version as TAG@DIGEST", named(&place)),
            Self::GuessedDigest(path) => format!(
                "{environment} probably inherits a digest from {}, so a new tag would not change its image; declare the service",
                shown_path(&path, may_read)
            ),
            Self::NoOverride { inherited, last_file } => format!(
                "{environment} inherits {}, and no file of its own can override only that value; add the override to {} by a commit",
                named(&inherited),
                shown_path(&last_file, may_read)
            ),
        }
    }
}
