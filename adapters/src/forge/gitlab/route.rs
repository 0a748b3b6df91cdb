//! Paths and query strings of the API, percent-encoded.

use crate::forge::ProjectRef;
pub(super) use crate::forge::http::encoding::{encoded, with_query};

/// `projects/<id or path>/<rest>`. The id is used if it is known, because it survives a rename.
pub(super) fn of_project(project: &ProjectRef, rest: &str) -> String {
    let name = project.id.map_or_else(|| encoded(&project.path), |id| id.to_string());
    let slash = if rest.is_empty() { "" } else { "/" };
    format!("projects/{name}{slash}{rest}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn project(id: Option<u64>) -> ProjectRef {
        ProjectRef::new("acme/sub.group/access", id, "main")
    }

    #[test]
    fn a_known_project_number_replaces_the_path() {
        assert_eq!(of_project(&project(Some(7)), "merge_requests"), "projects/7/merge_requests");
        assert_eq!(of_project(&project(None), ""), "projects/acme%2Fsub.group%2Faccess");
    }

    #[test]
    fn values_in_a_query_string_are_encoded() {
        assert_eq!(with_query("x", &[("refs[]", "a&b"), ("ref", "é/+")]), "x?refs%5B%5D=a%26b&ref=%C3%A9%2F%2B");
    }
}
