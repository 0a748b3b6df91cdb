//! Reads the objects in the answer to a fetch. The format is in `man gitformat-pack`.
//!
//! `tests/fuzz` compiles this file without its crate, and has stand-ins for the names from `crate::forge`.

use std::collections::BTreeMap;
use std::io::Read;

use flate2::bufread::ZlibDecoder;

use crate::forge::git::object_id;
use crate::forge::{Depth, FileDifference, FolderEntry, Kind, differences};

/// Most bytes of the objects of one call. The later objects are left out.
const BYTES_MAX: usize = 32 * 1024 * 1024;
const ID_BYTES: usize = 20;
/// A few trees that repeat one another can have any number of entries.
const ENTRIES_MAX: usize = 1_000_000;
/// Each entry repeats the names of its folders, so a small pack can have very long paths.
const PATH_BYTES_MAX: usize = 128 * 1024 * 1024;

/// Kind and content, by id. Each id is computed from the content, so an object can be missing, but never wrong.
#[derive(Default)]
pub struct Objects(BTreeMap<String, (&'static str, Vec<u8>)>);

impl Objects {
    pub fn of(mut answer: &[u8]) -> Self {
        // A line begins with its length. The lines of the pack continue with the byte 1.
        let mut pack = Vec::new();
        while let Some(length) = answer.get(..4).and_then(|digits| usize::from_str_radix(str::from_utf8(digits).ok()?, 16).ok())
            && let Some(line) = answer.split_off(..length.max(4))
        {
            pack.extend_from_slice(line[4..].strip_prefix(&[1]).unwrap_or_default());
        }
        // The objects stand between a header of 12 bytes and a checksum.
        let mut rest = pack.get(12..pack.len().saturating_sub(ID_BYTES)).unwrap_or_default();
        let mut objects = Self::default();
        let mut bytes_left = BYTES_MAX;
        while let Some((kind, content)) = objects.next(&mut rest, bytes_left) {
            bytes_left -= content.len();
            objects.0.insert(object_id(kind, &content), (kind, content));
        }
        objects
    }

    /// `None`: the pack ends here, is damaged, or continues with an object of more than `most` bytes.
    fn next(&self, pack: &mut &[u8], most: usize) -> Option<(&'static str, Vec<u8>)> {
        let (kind, base) = match (number(pack)?.first()? >> 4) & 7 {
            1 => ("commit", None),
            2 => ("tree", None),
            3 => ("blob", None),
            7 => self.0.get(&hex::encode(pack.split_off(..ID_BYTES)?)).map(|(kind, base)| (*kind, Some(base)))?,
            _ => return None,
        };
        let mut content = Vec::new();
        ZlibDecoder::new(pack).take(most as u64 + 1).read_to_end(&mut content).ok()?;
        if content.len() > most {
            return None;
        }
        Some((kind, if let Some(base) = base { patched(base, &content, most)? } else { content }))
    }

    pub fn into_texts(self) -> Vec<String> {
        self.0.into_values().filter_map(|(_, content)| String::from_utf8(content).ok()).collect()
    }

    /// The entries of a tree or a commit, with `prefix` before their paths. `None`: a tree is missing, or the list is too long.
    pub fn list(&self, id: &str, prefix: &str, depth: Depth) -> Option<Vec<FolderEntry>> {
        let mut all = Vec::new();
        let mut path_bytes = 0;
        let mut unread = vec![(self.root_tree(id)?, prefix.to_owned())];
        while let Some((id, prefix)) = unread.pop() {
            let ("tree", content) = self.0.get(&id)? else { return None };
            let mut rest = content.as_slice();
            while let Some(end) = rest.iter().position(|byte| *byte == 0) {
                let (head, id) = rest.split_off(..=end + ID_BYTES)?.split_at(end);
                let head = String::from_utf8_lossy(head);
                let (mode, name) = head.split_once(' ')?;
                path_bytes += prefix.len() + name.len();
                if all.len() == ENTRIES_MAX || path_bytes > PATH_BYTES_MAX {
                    return None;
                }
                let entry = FolderEntry::new(format!("{prefix}{name}"), mode, hex::encode(&id[1..]));
                if depth == Depth::All && entry.kind == Kind::Folder {
                    unread.push((entry.blob_id.clone(), format!("{}/", entry.path)));
                }
                all.push(entry);
            }
        }
        Some(all)
    }

    /// Opens only the trees whose ids differ. `None`: as for [`Self::list`].
    pub fn differences(&self, before: &str, after: &str) -> Option<Vec<FileDifference>> {
        let mut files = Vec::new();
        let mut entries = 0;
        let mut path_bytes = 0;
        let mut unread = vec![(String::new(), Some(before.to_owned()), Some(after.to_owned()))];
        while let Some((prefix, before, after)) = unread.pop() {
            let list = |id: Option<String>| id.map_or(Some(Vec::new()), |id| self.list(&id, &prefix, Depth::One));
            let old = list(before)?;
            let new = list(after)?;
            entries += old.len() + new.len();
            path_bytes += old.iter().chain(&new).map(|entry| entry.path.len()).sum::<usize>();
            if entries > ENTRIES_MAX || path_bytes > PATH_BYTES_MAX {
                return None;
            }
            files.extend(differences::of_lists(Kind::File, &old, &new));
            unread.extend(differences::of_lists(Kind::Folder, &old, &new).into_iter().map(|one| (one.path + "/", one.before, one.after)));
        }
        files.sort_by(|one, other| one.path.cmp(&other.path));
        Some(files)
    }

    pub fn commit(&self, id: &str) -> Option<&[u8]> {
        let ("commit", content) = self.0.get(id)? else { return None };
        Some(content)
    }

    /// The id of a commit's tree. Any other id stays as it is.
    fn root_tree(&self, id: &str) -> Option<String> {
        let Some(content) = self.commit(id) else { return self.0.contains_key(id).then(|| id.to_owned()) };
        let tree = content.strip_prefix(b"tree ")?.get(..2 * ID_BYTES)?;
        Some(str::from_utf8(tree).ok()?.to_owned())
    }
}

/// Takes the bytes of one number. Each of them but the last has its highest bit set.
fn number<'b>(bytes: &mut &'b [u8]) -> Option<&'b [u8]> {
    bytes.split_off(..=bytes.iter().position(|byte| *byte < 0x80)?)
}

/// Takes a number of up to four bytes, the lowest first. Each bit of `present` stands for one byte. An absent byte is zero.
fn sparse_number(bytes: &mut &[u8], present: u8) -> Option<usize> {
    let mut number = 0;
    for position in 0..4 {
        if (present >> position) & 1 == 1 {
            number |= usize::from(*bytes.split_off_first()?) << (position * 8);
        }
    }
    Some(number)
}

/// Applies a delta: two sizes, and then steps that each insert new bytes or copy a range of the base.
fn patched(base: &[u8], mut delta: &[u8], most: usize) -> Option<Vec<u8>> {
    number(&mut delta).and(number(&mut delta))?;
    let mut content = Vec::new();
    while let Some(&step) = delta.split_off_first() {
        // Git refuses this step. It adds no byte, so the limit would not end a long series of them.
        if step == 0 {
            return None;
        }
        let piece = if step < 0x80 {
            delta.split_off(..usize::from(step))?
        } else {
            // Four bits say which bytes of the start follow, and three bits which bytes of the length.
            let start = sparse_number(&mut delta, step & 0x0f)?;
            let length = match sparse_number(&mut delta, (step >> 4) & 0x07)? {
                0 => 0x10000,
                length => length,
            };
            base.get(start..)?.get(..length)?
        };
        if content.len() + piece.len() > most {
            return None;
        }
        content.extend_from_slice(piece);
    }
    Some(content)
}

#[cfg(test)]
mod tests;
