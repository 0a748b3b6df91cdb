//! Searches all files of a target branch for the names of one person. It reads the branch in parts, ordered by path, so that its memory
//! and the time of one step do not grow with the contents.

mod mentions;
mod names;

use places::{FileKind, Places};

use crate::contents::{Unread, each_content};
use crate::forge::{At, Depth, FolderEntry, ForgeResult, Kind};
use crate::survey::Unreadable;
pub use mentions::Mention;
pub use names::Names;

const PART_FILES: usize = 500;
/// With more subfolders, one list of all levels needs fewer calls than a list of each subfolder.
const SUBFOLDERS_MAX: usize = 50;
/// Texts that show that Git does not have the plain content of a file, each with the reason.
const OPAQUE: [(&str, &str); 6] = [
    ("version https://git-lfs.github.com/spec/", "its content is in Git LFS"),
    ("$ANSIBLE_VAULT;", "it is encrypted with Ansible Vault"),
    ("ENC[AES256_GCM,", "it is encrypted with sops"),
    ("-----BEGIN AGE ENCRYPTED FILE-----", "it is encrypted with age"),
    ("-----BEGIN PGP MESSAGE-----", "it is encrypted with PGP"),
    (" encryptedData:", "it is a SealedSecret"),
];

/// Why a search of this text can miss a name.
fn why_opaque(text: &str) -> Option<&'static str> {
    let has_line = |wanted: &str| text.lines().any(|line| line.trim_end() == wanted);
    if let Some((_, why)) = OPAQUE.iter().find(|(mark, _)| text.contains(*mark)) {
        Some(why)
    } else if text.contains("kind: Secret") && has_line("kind: Secret") && has_line("data:") {
        Some("it has a Secret with data in Base64")
    } else {
        None
    }
}

/// What the partitions of one branch say about its files.
#[derive(Debug, Default)]
pub struct AccessLayouts {
    pub places: Vec<Places>,
    /// Folders and files. They are not searched.
    pub no_access: Vec<String>,
}

/// The files of a branch at one commit.
pub struct Search<'s> {
    at: At<'s>,
    layouts: &'s AccessLayouts,
    names: &'s Names,
    /// Sorted by path.
    files: Vec<FolderEntry>,
}

/// What some files contain.
#[derive(Debug, Default)]
pub struct Part {
    pub mentions: Vec<Mention>,
    /// The files that may give an access and were not searched, each with the reason.
    pub unsearched: Vec<Unreadable>,
    /// The path of its last file. `None`: no part follows.
    pub last: Option<String>,
}

impl Part {
    fn add_unsearched(&mut self, path: &str, why: &str) {
        if FileKind::of(path) == FileKind::Data {
            self.unsearched.push(Unreadable::because(path, format!("{why}, so Muster cannot search it")));
        }
    }
}

impl AccessLayouts {
    fn leaves_out(&self, path: &str) -> bool {
        let covers =
            |listed: &String| path.strip_prefix(listed.trim_end_matches('/')).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        self.no_access.iter().any(covers)
    }

    /// Whether a folder that is left out lies below this one. The root is the empty text, and other folders end with a slash.
    fn leaves_out_below(&self, folder: &str) -> bool {
        self.no_access.iter().any(|prefix| prefix.ends_with('/') && prefix.starts_with(folder))
    }

    fn places_of(&self, path: &str) -> Option<&Places> {
        self.places.iter().find(|places| places.reads(path))
    }
}

impl<'s> Search<'s> {
    /// Lists the files. It avoids the folders that give no access, because a forge may be unable to list a very large one in time.
    pub async fn begin(at: At<'s>, layouts: &'s AccessLayouts, names: &'s Names) -> ForgeResult<Self> {
        let mut files = Vec::new();
        let mut folders = vec![String::new()];
        while let Some(folder) = folders.pop() {
            let list = |depth| at.forge.list_folder(at.project, at.commit, folder.trim_end_matches('/'), depth);
            if layouts.leaves_out_below(&folder) {
                let (below, own): (Vec<FolderEntry>, Vec<_>) =
                    list(Depth::One).await?.into_iter().partition(|one| one.kind == Kind::Folder);
                if below.len() <= SUBFOLDERS_MAX {
                    folders.extend(below.iter().map(|one| format!("{}/", one.path)).filter(|below| !layouts.leaves_out(below)));
                    files.extend(own);
                    continue;
                }
            }
            files.extend(list(Depth::All).await?);
        }
        files.retain(|file| file.kind != Kind::Folder && !layouts.leaves_out(&file.path));
        files.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(Self { at, layouts, names, files })
    }

    /// The next files after this path. The empty path is before all files.
    pub async fn part(&self, after: &str) -> ForgeResult<Part> {
        let rest = &self.files[self.files.partition_point(|file| file.path.as_str() <= after)..];
        let files = &rest[..rest.len().min(PART_FILES)];
        let mut part = Part::default();
        if files.len() < rest.len() {
            part.last = files.last().map(|file| file.path.clone());
        }
        let mut blobs: Vec<(String, String)> = Vec::new();
        for file in files {
            if file.kind == Kind::File && FileKind::of(&file.path) != FileKind::Media {
                blobs.push((file.path.clone(), file.blob_id.clone()));
                continue;
            }
            // A link has no content of its own.
            self.add(&file.path, "", &mut part);
            if file.kind == Kind::Submodule {
                self.add_unread(&file.path, "it is a submodule", &mut part);
            }
            if file.kind == Kind::Link {
                self.add_unread(&file.path, "it is a symbolic link", &mut part);
            }
        }
        each_content(self.at, &blobs, |number, text| {
            let path = &blobs[number].0;
            self.add(path, text.as_deref().unwrap_or_default(), &mut part);
            match text {
                Ok(text) if !text.contains('\0') => {
                    if let Some(why) = why_opaque(&text) {
                        part.add_unsearched(path, why);
                    }
                }
                // Text in UTF-16 can be valid UTF-8 with a zero between its letters.
                Ok(_) | Err(Unread::NotText(_)) => self.add_unread(path, "it is not UTF-8 text", &mut part),
                Err(Unread::TooLarge) => self.add_unread(path, "it has more than 4 MiB", &mut part),
            }
        })
        .await?;
        Ok(part)
    }

    fn add(&self, path: &str, text: &str, part: &mut Part) {
        if self.names.may_be_in(path) || self.names.may_be_in(text) {
            part.mentions.extend(mentions::of(path, text, self.layouts.places_of(path), self.names));
        }
    }

    fn add_unread(&self, path: &str, why: &str, part: &mut Part) {
        // The survey reports the files of places that it cannot read.
        let is_reported = self.layouts.places.iter().any(|places| places.needs_texts() && places.is_source(path, None));
        if !is_reported {
            part.add_unsearched(path, why);
        }
    }
}
