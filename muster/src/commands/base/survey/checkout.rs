//! The files of a checkout.

use std::fs;
use std::path::{Path, PathBuf};

/// Folders of tools, and of code that others wrote.
const SKIPPED: [&str; 5] = [".git", "node_modules", ".terraform", ".venv", "vendor"];
/// Marks a folder of build results.
const CACHE_MARK: &str = "CACHEDIR.TAG";

pub struct Checkout {
    root: PathBuf,
    /// Sorted, and with `/` between the names. Links are listed, but never followed.
    pub paths: Vec<String>,
    /// One sentence for each folder that cannot be listed.
    pub unlisted: Vec<String>,
}

impl Checkout {
    pub fn open(root: &Path) -> std::io::Result<Self> {
        let mut checkout = Self { root: root.to_owned(), paths: Vec::new(), unlisted: Vec::new() };
        let mut folders = checkout.list("")?;
        while let Some(folder) = folders.pop() {
            match checkout.list(&folder) {
                Ok(below) => folders.extend(below),
                Err(why) => checkout.unlisted.push(format!("{folder}: {why}")),
            }
        }
        checkout.paths.sort();
        Ok(checkout)
    }

    /// Adds the files of a folder, and returns its subfolders.
    fn list(&mut self, folder: &str) -> std::io::Result<Vec<String>> {
        let mut folders = Vec::new();
        for entry in fs::read_dir(self.root.join(folder))? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            // The approvers of the rules look like a list of accesses.
            if SKIPPED.contains(&name.as_str())
                || [model::rules::FILE, super::PLACES_FILE, model::paths::SERVICES_FILE].contains(&name.as_str())
            {
                continue;
            }
            if !entry.file_type()?.is_dir() {
                self.paths.push(format!("{folder}{name}"));
            } else if !entry.path().join(CACHE_MARK).exists() {
                folders.push(format!("{folder}{name}/"));
            }
        }
        Ok(folders)
    }

    pub fn starting_with(&self, start: &str) -> impl Iterator<Item = &String> {
        let first = self.paths.partition_point(|path| path.as_str() < start);
        self.paths[first..].iter().take_while(move |path| path.starts_with(start))
    }

    pub fn text(&self, path: &str) -> Result<String, String> {
        let path = self.root.join(path);
        let file = fs::symlink_metadata(&path).map_err(|why| why.to_string())?;
        if !file.is_file() {
            return Err("it is a link or a special file".to_owned());
        }
        if file.len() > edits::MAX_FILE_BYTES as u64 {
            return Err(format!("it is larger than {} MiB", edits::MAX_FILE_BYTES >> 20));
        }
        let text = String::from_utf8(fs::read(&path).map_err(|why| why.to_string())?);
        text.ok().filter(|text| !text.contains('\0')).ok_or_else(|| "it is not UTF-8 text".to_owned())
    }
}

/// The folders of a path, its name without the extension, and the extension with its dot.
pub fn split(path: &str) -> (Vec<&str>, &str, &str) {
    let mut folders: Vec<&str> = path.split('/').collect();
    let name = folders.pop().unwrap_or_default();
    let (stem, extension) = name.split_at(name.rfind('.').filter(|dot| *dot > 0).unwrap_or(name.len()));
    (folders, stem, extension)
}
