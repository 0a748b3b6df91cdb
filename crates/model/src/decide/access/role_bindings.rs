//! Finds the parts of a file that give roles: a role or a binding of Kubernetes, the users of EKS, or a policy of Argo CD.

use serde_json::Value;

/// The value of such a key gives roles.
const LISTS: [&str; 3] = ["mapUsers", "mapRoles", "policy.csv"];
/// The object with this key, or with this word in its `kind`, gives roles.
const REFERENCE: &str = "roleRef";
const KIND: &str = "RoleBinding";
/// An object of such a kind says what the holders of a role may do.
const ROLE_KINDS: [&str; 2] = ["Role", "ClusterRole"];

/// Whether the line belongs to a part that gives roles.
pub fn binds_role(line: &str) -> bool {
    let key = line.trim_start_matches([' ', '-', '"']).split(['"', ':']).next().unwrap_or_default();
    key == REFERENCE || LISTS.contains(&key) || key == "kind" && line.contains(KIND)
}

fn has_word(text: &str) -> bool {
    let is_role = |line: &str| line.split_once("kind:").is_some_and(|(_, kind)| ROLE_KINDS.contains(&kind.trim()));
    LISTS.iter().chain(&[REFERENCE, KIND]).any(|word| text.contains(word)) || text.lines().any(is_role)
}

fn has_kind(object: &Value) -> bool {
    object["kind"].as_str().is_some_and(|kind| kind.contains(KIND) || ROLE_KINDS.contains(&kind))
}

/// A quick test before [`parts`]. An escape can hide a word.
pub fn may_give_roles(text: &str) -> bool {
    has_word(text) || text.contains("Role") || text.contains('\\')
}

/// The parts that give roles, in the order of the file. In a file that cannot be parsed, each document with such a word counts.
pub fn parts(path: &str, text: &str) -> Vec<Value> {
    if !may_give_roles(text) {
        return Vec::new();
    }
    let Ok(documents) = edits::documents_resolved(path, text, None) else {
        return text.split("\n---").filter(|document| has_word(document)).map(Value::from).collect();
    };

    let mut found = Vec::new();
    for document in &documents {
        collect(document, &mut found);
    }
    found
}

fn collect(value: &Value, found: &mut Vec<Value>) {
    match value {
        Value::Object(members) => {
            // A patch of Kustomize names its object in `target`.
            if has_kind(value) || has_kind(&value["target"]) || members.contains_key(REFERENCE) {
                found.push(value.clone());
                return;
            }
            for (key, member) in members {
                if LISTS.contains(&key.as_str()) {
                    found.push(member.clone());
                } else {
                    collect(member, found);
                }
            }
        }
        Value::Array(items) => items.iter().for_each(|item| collect(item, found)),
        // A chart can take a whole manifest as a text.
        Value::String(text) if has_word(text) && text.contains(':') => found.push(value.clone()),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_of_a_binding_is_found_without_the_values_beside_it() {
        for (path, text) in [
            ("a.yaml", "image: {tag: v1}\n---\nkind: RoleBinding\nsubjects: [{name: ann}]\n"),
            ("a.yaml", "tag: v1\nextraObjects: [{roleRef: {name: view}, subjects: [ann]}]\n"),
            ("a.yaml", "tag: v1\nextraObjects:\n  - |\n    kind: RoleBinding\n    subjects: [ann]\n"),
            ("a.yaml", "tag: v1\npolicy.csv: 'g, ann, role:admin'\n"),
            ("a.yaml", "tag: v1\nadmins: &admins [ann]\nmapUsers: *admins\n"),
            ("a.json", r#"{"tag": "v1", "items": [{"kind": "ClusterRole\u0042inding", "subjects": ["ann"]}]}"#),
            ("a.yaml", "tag: v1\n---\nkind: ClusterRole\nrules: [{resourceNames: [ann]}]\n"),
            ("a.yaml", "images: [{newTag: v1}]\npatches: [{target: {kind: RoleBinding}, patch: '[{op: add, value: ann}]'}]\n"),
            ("a.tpl", "tag: v1\n---\n{{ if .on }}\nkind: Role\nrules: [ann]\n"),
            ("a.tpl", "tag: v1\n---\n{{ if .on }}\nkind: RoleBinding\nsubjects: [ann]\n"),
        ] {
            assert_ne!(parts(path, text), parts(path, &text.replace("ann", "eve")), "{text}");
            assert_eq!(parts(path, text), parts(path, &text.replace("v1", "v2")), "{text}");
        }
    }
}
