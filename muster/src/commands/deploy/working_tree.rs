//! Finds the files of a working tree that differ from HEAD, with the content that a commit would store.
//!
//! Git adds them to a copy of the index. So `core.autocrlf`, `.gitattributes` and `.gitignore` apply, and the user's index stays as it is.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use model::request::{BODY_BYTES_MAX, FILES_MAX};

/// Git's modes of a tree entry.
const ABSENT: &str = "000000";
const EXECUTABLE: &str = "100755";
const LINK: &str = "120000";
const SUBMODULE: &str = "160000";
const LFS_POINTER: &str = "version https://git-lfs.github.com/spec/";

/// A renamed file is a deleted file and a new one.
pub struct Changed {
    pub path: String,
    /// The content in HEAD. `None`: the file is new.
    pub before: Option<Vec<u8>>,
    /// `None`: the file is deleted.
    pub after: Option<String>,
}

/// The changes below `paths`, or all changes if there are no paths. An error names each file that cannot be sent.
pub fn changed_files(root: &Path, paths: &[String]) -> Result<Vec<Changed>, String> {
    let mut git = Git { root, index: None };
    let own_index = root.join(git.text(&["rev-parse", "--git-path", "index"], &[])?.trim_end());
    git.run(&["rev-parse", "--verify", "HEAD"], &[]).map_err(|_| "the checkout has no commit to compare its files with")?;
    if let Some((_, path)) = git.text(&["ls-files", "-z", "--unmerged"], paths)?.split('\0').next().and_then(|line| line.split_once('\t')) {
        return Err(format!("{path} has a merge conflict; resolve it first"));
    }
    let folder = tempfile::tempdir().map_err(|why| format!("cannot create a temporary folder: {why}"))?;
    let index = folder.path().join("index");
    copy_with_time(&own_index, &index).map_err(|why| format!("cannot copy {}: {why}", own_index.display()))?;
    git.index = Some(index);
    git.add(paths)?;
    let listed = git.text(&["diff-index", "--cached", "--raw", "-z", "--no-renames", "HEAD"], paths)?;
    let fields: Vec<&str> = listed.split_terminator('\0').collect();
    let (entries, _) = fields.as_chunks::<2>();
    if entries.len() > FILES_MAX {
        return Err(format!("{} files have changed, and a request may have {FILES_MAX}; name fewer with PATH", entries.len()));
    }
    let mut files = Vec::new();
    let mut problems = Vec::new();
    for [entry, path] in entries {
        match model::paths::check_path(path).and_then(|()| git.changed(entry, path)) {
            Ok(file) => files.push(file),
            Err(problem) => problems.push(problem),
        }
    }
    if problems.is_empty() { Ok(files) } else { Err(format!("{}\nNothing was sent. Name the other files with PATH.", problems.join("\n"))) }
}

/// Git needs the time of the index to notice a file that changed in the same second.
fn copy_with_time(from: &Path, to: &Path) -> std::io::Result<()> {
    let written = fs::metadata(from)?.modified()?;
    fs::write(to, fs::read(from)?)?;
    File::options().write(true).open(to)?.set_modified(written)
}

struct Git<'r> {
    root: &'r Path,
    index: Option<PathBuf>,
}

impl Git<'_> {
    fn add(&self, paths: &[String]) -> Result<(), String> {
        let mut known = Vec::new();
        for path in paths {
            let only = std::slice::from_ref(path);
            // `git add` refuses a path that `git rm` or `git mv` has already taken out of the index.
            if self.root.join(path).symlink_metadata().is_ok() || !self.run(&["ls-files"], only)?.is_empty() {
                known.push(path.clone());
            } else if self.run(&["ls-tree", "HEAD"], only)?.is_empty() {
                return Err(format!("{path} is neither in the working tree nor in HEAD"));
            }
        }
        if paths.is_empty() || !known.is_empty() {
            self.run(&["-c", "core.safecrlf=false", "-c", "core.splitIndex=false", "add", "--all"], &known)?;
        }
        Ok(())
    }

    /// `entry` has the old and the new mode, the old and the new blob, and a letter for the kind of change.
    fn changed(&self, entry: &str, path: &str) -> Result<Changed, String> {
        let [old_mode, new_mode, old_blob, new_blob, _] = entry.trim_start_matches(':').split(' ').collect::<Vec<_>>()[..] else {
            return Err(format!("Git describes {path} in an unknown form: {entry}"));
        };
        let refuse = |why: &str| Err(format!("{path} {why}"));
        match (old_mode, new_mode) {
            (LINK, _) | (_, LINK) => return refuse("is a symbolic link; Muster changes only regular files"),
            (SUBMODULE, _) | (_, SUBMODULE) => return refuse("is a submodule or another repository; Muster changes only regular files"),
            (EXECUTABLE, EXECUTABLE | ABSENT) => {}
            (EXECUTABLE, _) | (_, EXECUTABLE) => return refuse("gets or loses the executable bit; Muster cannot change this bit"),
            _ => {}
        }
        let before = (old_mode != ABSENT).then(|| self.run(&["cat-file", "blob", old_blob], &[])).transpose()?;
        if new_mode == ABSENT {
            return Ok(Changed { path: path.to_owned(), before, after: None });
        }
        let size = self.text(&["cat-file", "-s", new_blob], &[])?;
        if size.trim().parse().is_ok_and(|bytes: usize| bytes > BODY_BYTES_MAX) {
            return refuse(&format!(
                "has {} bytes, and a request may have {BODY_BYTES_MAX}; `muster set` changes larger files",
                size.trim()
            ));
        }
        match String::from_utf8(self.run(&["cat-file", "blob", new_blob], &[])?) {
            Ok(text) if text.starts_with(LFS_POINTER) => refuse("is stored in Git LFS; Muster cannot upload it"),
            Ok(text) if !text.contains('\0') => Ok(Changed { path: path.to_owned(), before, after: Some(text) }),
            _ => refuse("is binary, or not UTF-8; Muster writes only UTF-8 text"),
        }
    }

    fn text(&self, words: &[&str], paths: &[String]) -> Result<String, String> {
        String::from_utf8(self.run(words, paths)?).map_err(|_| "the name of a changed file is not UTF-8".to_owned())
    }

    fn run(&self, words: &[&str], paths: &[String]) -> Result<Vec<u8>, String> {
        let mut git = Command::new("git");
        git.current_dir(self.root).stdin(Stdio::null()).envs(self.index.iter().map(|index| ("GIT_INDEX_FILE", index)));
        git.arg("--literal-pathspecs").args(words).args((!paths.is_empty()).then_some("--")).args(paths);
        let done = git.output().map_err(|why| format!("`muster submit` needs Git, which cannot be started: {why}"))?;
        if done.status.success() { Ok(done.stdout) } else { Err(format!("Git failed: {}", String::from_utf8_lossy(&done.stderr).trim())) }
    }
}
