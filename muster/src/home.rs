//! The user's folders for configuration, data and cache.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};

use crate::environment::variable;

/// Folder of downloads, and of a demo's MySQL and repositories: `MUSTER_CACHE`, else a folder in the user's cache.
pub fn cache() -> Result<PathBuf> {
    let folder = match variable("MUSTER_CACHE") {
        Some(folder) => PathBuf::from(folder),
        None => user_folder("XDG_CACHE_HOME", ".cache").unwrap_or_else(std::env::temp_dir).join("muster"),
    };
    fs::create_dir_all(&folder)
        .with_context(|| format!("cannot create the folder {}; set MUSTER_CACHE to another folder", folder.display()))?;
    Ok(folder)
}

/// The client's profiles, unless `MUSTER_PROFILES` names another file.
pub fn profiles() -> Option<PathBuf> {
    let given = variable("MUSTER_PROFILES").map(PathBuf::from);
    given.or_else(|| Some(user_folder("XDG_CONFIG_HOME", ".config")?.join("muster").join("profiles.toml")))
}

/// The folder that contains the folders of `muster setup`.
pub fn data() -> Option<PathBuf> {
    Some(user_folder("XDG_DATA_HOME", ".local/share")?.join("muster"))
}

fn user_folder(variable_name: &str, below_home: &str) -> Option<PathBuf> {
    let given = variable(variable_name).map(PathBuf::from).filter(|path| path.is_absolute());
    given.or_else(|| Some(PathBuf::from(variable("HOME")?).join(below_home)))
}

/// Stores the address of the running demo for commands in other terminals.
#[cfg(all(feature = "demo", unix))]
pub fn note_demo(url: &str) -> Result<()> {
    let path = cache()?.join(DEMO);
    fs::write(&path, url).with_context(|| format!("cannot write {}", path.display()))
}

/// The address of the running demo, or of one that was killed.
pub fn demo() -> Option<String> {
    fs::read_to_string(cache().ok()?.join(DEMO)).ok().filter(|url| !url.is_empty())
}

#[cfg(all(feature = "demo", unix))]
pub fn forget_demo() {
    if let Ok(cache) = cache() {
        let _ = fs::remove_file(cache.join(DEMO));
    }
}

const DEMO: &str = "demo-url";
