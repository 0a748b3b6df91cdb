//! Warns about the pipelines of batches: they may get the protected variables, or fail because of the rights of Muster's user.

use model::ids::BRANCH_ROOT;
use serde::Deserialize;

use super::repository::{Repository, if_readable};
use super::route::with_query;
use crate::forge::ForgeResult;

/// The start of the error for a project without its own CI file. Its pipelines can come from a policy or from Auto DevOps.
const NO_FILE: &str = "Please provide content";

#[derive(Deserialize)]
struct Protection {
    /// `*` matches any text.
    name: String,
}

#[derive(Deserialize)]
struct Lint {
    errors: Vec<String>,
}

impl Protection {
    fn covers_batches(&self) -> bool {
        // A `*` of the matcher would stop at a slash.
        let pattern = self.name.replace('/', "\0");
        let branch = format!("{BRANCH_ROOT}default/{:032}", 0).replace('/', "\0");
        (self.name.starts_with(BRANCH_ROOT) && self.name.contains('*')) || fast_glob::glob_match(pattern, branch)
    }
}

impl Repository<'_> {
    /// Older versions of GitLab show the protections only to a Maintainer.
    pub async fn protection_warning(&self) -> ForgeResult<Option<String>> {
        let all: Option<Vec<Protection>> = if_readable(self.get("list protected branches", "protected_branches?per_page=100").await)?;
        Ok(all.into_iter().flatten().find(Protection::covers_batches).map(|Protection { name }| {
            format!(
                "The protection {name} covers Muster's branches, so the pipeline of a batch gets the protected variables before its \
                 review; leave {BRANCH_ROOT}* unprotected."
            )
        }))
    }

    /// A pipeline runs as Muster's user, and GitLab reads the included files with that user's rights. So does this check.
    pub async fn configuration_warning(&self) -> ForgeResult<Option<String>> {
        let route = with_query("ci/lint", &[("content_ref", self.target_ref().as_str())]);
        let lint: Option<Lint> = if_readable(self.get("check the CI configuration", &route).await)?;
        Ok(lint.into_iter().flat_map(|lint| lint.errors).find(|error| !error.starts_with(NO_FILE)).map(|error| {
            format!(
                "The CI configuration is not valid for the user of Muster's token, so the pipeline of each batch would fail ({error}); \
                 this user must be able to read each included project."
            )
        }))
    }
}
