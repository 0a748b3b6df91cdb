//! The formats of files that can be edited.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Step, parts};

/// Format of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    Yaml,
    /// With comments and trailing commas, where the file has them.
    Json,
    Toml,
    Hcl,
    /// A plain list: one entry on each line. `#` starts a comment at the start of a line and after white space.
    Lines,
    /// Lines of the form `NAME=VALUE`. [`Format::of`] gives neither this format nor the next two, because such names also hold other formats.
    Env,
    /// The default values of the `ARG` instructions.
    Dockerfile,
    /// A file with one value, such as `VERSION`.
    Text,
}

impl Format {
    /// The format that a file's name indicates, if it indicates one.
    pub fn of(path: &str) -> Option<Self> {
        let name = path.rsplit('/').next()?;
        let (_, extension) = name.rsplit_once('.')?;
        match extension.to_ascii_lowercase().as_str() {
            "yaml" | "yml" => Some(Self::Yaml),
            "json" | "jsonc" => Some(Self::Json),
            "toml" => Some(Self::Toml),
            "hcl" | "tf" | "tfvars" => Some(Self::Hcl),
            "txt" | "list" | "lst" | "csv" => Some(Self::Lines),
            _ => None,
        }
    }

    /// The format in which `muster set` changes this key, if [`Format::of`] does not give it. The edit must name that format.
    pub fn guessed(path: &str, at: &[Step]) -> Option<Self> {
        let name = path.rsplit('/').next()?.to_lowercase();
        let has = |word: &str| name.split('.').any(|part| part == word);
        let is_whole = parts::split(at).0.is_empty();
        match Self::of(path) {
            None if has("dockerfile") || has("containerfile") => Some(Self::Dockerfile),
            None if has("env") => Some(Self::Env),
            None | Some(Self::Lines) if is_whole => Some(Self::Text),
            _ => None,
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(match self {
            Self::Yaml => "YAML",
            Self::Json => "JSON",
            Self::Toml => "TOML",
            Self::Hcl => "HCL",
            Self::Lines => "plain list",
            Self::Env => "lines of NAME=VALUE",
            Self::Dockerfile => "Dockerfile",
            Self::Text => "one value",
        })
    }
}
