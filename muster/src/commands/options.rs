//! The server's messages name members of the API. These functions name the command's options instead.

use crate::client::failure::Failure;

const OF_EDITS: [(&str, &str); 14] = [
    ("name that file as \"path\"", "write ./ before it"),
    ("send \"was\": null", "add --was KEY:=null"),
    ("send \"create\"", "add --create"),
    ("send \"format\":", "add --format"),
    ("the same \"format\"", "the same --format"),
    ("send \"document\"", "add --document"),
    ("send \"anchors\": \"all\"", "add --anchors"),
    ("as \"was\" says", "as --was says"),
    ("\"set\" replaces it only if \"was\" contains", "it is replaced only if --was KEY:=JSON gives"),
    ("\"at\" selects", "KEY selects"),
    ("with \"unset\"", "with KEY-"),
    ("and submit it whole", "and send it with `muster submit`"),
    ("not of the form NAME=VALUE", "not of the form NAME=VALUE; for a file with another format, add --format"),
    ("hcl, lines, env", "hcl, env"),
];

pub const OF_REQUEST: &[(&str, &str)] = &[
    ("subject_id ", "--subject "),
    ("target_key ", "--target "),
    ("approval_ref ", "--approval "),
    ("change.edits has", "the command has"),
];

pub const OF_PARTITION: &[(&str, &str)] = &[
    ("project is missing", "--project is missing"),
    ("project \"", "--project \""),
    ("target_branch", "--branch"),
    ("path_template", "--path-template"),
    ("the allowed_prefixes", "the prefixes of --allow"),
    ("allowed_prefixes", "--allow"),
    ("required_checks", "--check"),
    ("freeze_windows", "--freeze"),
    ("freeze_time_zone", "--time-zone"),
];

/// The reason for which an edit was refused.
pub fn of_edits(message: &str) -> String {
    replaced(message, &OF_EDITS)
}

pub fn named(failure: &Failure, names: &[(&str, &str)]) -> Failure {
    Failure::new(failure.kind(), replaced(failure.message(), names)).with(failure.to_json())
}

fn replaced(message: &str, names: &[(&str, &str)]) -> String {
    names.iter().fold(message.to_owned(), |message, (member, option)| message.replace(member, option))
}
