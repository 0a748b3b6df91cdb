//! A deployed stack, as its parameters and outputs describe it.

use adapters::forge::ForgeKind;

use super::aws::SecretKey;
use super::xml::Description;
use crate::client::failure::{Failure, Kind};
use crate::commands::start::setup::wrong;

pub struct Stack {
    pub name: String,
    pub api_id: String,
    pub url: String,
    pub forge: ForgeKind,
    pub forge_url: String,
    pub forge_token: SecretKey,
    description: Description,
}

impl Stack {
    pub fn of(description: Description, region: &str) -> Result<Self, Failure> {
        let Description { name, status, parameters, outputs } = &description;
        if matches!(status.as_str(), "ROLLBACK_COMPLETE" | "ROLLBACK_FAILED" | "CREATE_FAILED" | "REVIEW_IN_PROGRESS") {
            let why = format!("the stack {name} is {status}, so its first deployment has not succeeded");
            return Err(Failure::new(Kind::No, why).then(&format!(
                "Read the cause in SAM's output or in the stack's events. Then delete the stack, and run this command again:\n  \
                 sam delete --stack-name {name} --region {region}"
            )));
        }
        if outputs.is_empty() && status != "CREATE_COMPLETE" {
            return Err(Failure::new(Kind::No, format!("the stack {name} is {status}; run the command after a successful deployment")));
        }
        if parameters.get("Stage").is_some_and(|stage| stage == "local") {
            return Err(wrong(format!("the stack {name} has Stage=local; `make run` has set it up already")));
        }
        if !parameters.contains_key("Stage") && !outputs.contains_key("ApiId") {
            return Err(wrong(format!("the stack {name} is not one of Muster's template.yaml; give --stack another name, such as muster")));
        }
        let lacks = |what: &str| wrong(format!("the stack {name} has no {what}; deploy the template.yaml of this version of Muster"));
        let output = |key: &str| outputs.get(key).ok_or_else(|| lacks(&format!("output {key}")));
        let api_id = output("ApiId")?.clone();
        let forge_url = parameters.get("ForgeUrl").or_else(|| parameters.get("GitlabUrl")).ok_or_else(|| lacks("ForgeUrl"))?;
        Ok(Self {
            name: name.clone(),
            url: reachable(output("ApiEndpoint")?, &api_id),
            api_id,
            forge: parameters.get("Forge").and_then(|kind| ForgeKind::parse(kind)).ok_or_else(|| lacks("known Forge"))?,
            forge_url: forge_url.trim_end_matches('/').to_owned(),
            forge_token: SecretKey::parse(output("ForgeTokenSecret")?).ok_or_else(|| lacks("key in ForgeTokenSecret"))?,
            description,
        })
    }

    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.description.parameters.get(name).map(String::as_str)
    }

    pub fn output(&self, name: &str) -> Option<&str> {
        self.description.outputs.get(name).map(String::as_str)
    }

    pub fn has_address(&self, url: &str) -> bool {
        let of_domain = self.parameter("DomainName").map(|domain| format!("https://{domain}"));
        let own = [Some(self.url.as_str()), self.output("ApiEndpoint"), self.parameter("PublicUrl"), of_domain.as_deref()];
        own.into_iter().flatten().any(|own| own.trim_end_matches('/') == url.trim_end_matches('/'))
    }
}

/// A local cloud names the host `ID.execute-api.localhost`, which not every system resolves. It also serves the API below a path.
fn reachable(endpoint: &str, api_id: &str) -> String {
    match endpoint.split_once(".execute-api.localhost:") {
        Some((_, port)) => format!("http://127.0.0.1:{port}/_aws/execute-api/{api_id}/$default"),
        None => endpoint.to_owned(),
    }
}
