//! The refusal of a grant or a revoke in a partition without rules.

use serde_json::json;

use crate::ids::PartitionKey;
use crate::request::Request;
use crate::rules::{FILE, Identity, Kind};

/// Why this caller may not send the request. A program also gets a rules file that allows it.
pub fn only_for_operators(partition: &PartitionKey, caller: &Identity, request: &Request) -> String {
    let cause = format!("the partition {partition} has no rules, so only operators grant and revoke in it");
    if caller.person.is_some() {
        return format!("{cause}. Ask an operator. `muster setup --team` writes rules by which people ask, and others approve");
    }

    format!(
        "{cause}. If this program has its own approvals, an operator can commit {FILE} with its rule, and run \
         `muster rules on --partition {partition} -m REASON`. Each other caller then needs a rule too. The file: rules: [{}]",
        rule_for(caller, request)
    )
}

/// One line of YAML. The rule allows each grant and each revoke with the attributes and the form of this request.
fn rule_for(program: &Identity, request: &Request) -> String {
    let kind = if program.kind == Kind::Token { "token" } else { "caller" };
    let caller = json!(format!("{kind}:{}", program.principal));
    let mut fields = vec!["name: portal".to_owned(), format!("callers: [{caller}]"), "actions: [grant, revoke]".to_owned()];
    fields.extend(["targets", "subjects", "roles", "requires"].map(|field| format!("{field}: [\"*\"]")));

    let others = request.attributes.keys().filter(|name| *name != "role");
    let attributes: Vec<String> = others.map(|name| format!("{}: [\"*\"]", json!(name))).collect();
    if !attributes.is_empty() {
        fields.push(format!("attributes: {{{}}}", attributes.join(", ")));
    }
    if request.change.is_some() {
        fields.push("paths: [\"**\"]".to_owned());
    }
    format!("{{{}}}", fields.join(", "))
}
