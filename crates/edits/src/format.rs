//! The formats of files that can be edited.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Format of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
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
