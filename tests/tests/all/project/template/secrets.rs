//! Who can see a secret, and when a deployment migrates.

use adapters::function::SECRETS;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::document::{SecretsOf, documents, functions, list, resolved};
use super::hold;
use super::permissions::{rights, secret_arn};

const CALL_THE_FORGE: [&str; 5] = ["claim-round", "settle", "sweep", "ops", "orders"];

fn visible(template: &Value) -> Vec<String> {
    let assertions = list(&template["Rules"]["OnlyLocalTakesSecretsAsParameters"]["Assertions"]);
    let is_empty_in_production = |value: &Value| assertions.iter().any(|one| one["Assert"] == json!({"Fn::Equals": [value, ""]}));
    let mut breaches = Vec::new();
    for (binary, function) in functions(template).chain([("each function", &template["Globals"]["Function"])]) {
        for (name, value) in function["Environment"]["Variables"].as_object().into_iter().flatten() {
            let is_secret = name == "GITLAB_TOKEN" || SECRETS.iter().any(|(setting, _)| setting == name);
            if value.to_string().contains("{{resolve:") || (is_secret && !is_empty_in_production(value)) {
                breaches.push(format!("viewers of the account can read {name} of {binary}"));
            }
        }
    }
    breaches
}

#[test]
fn no_secret_is_a_variable_in_production() {
    hold(
        visible,
        &[
            ("/Resources/OpsFunction/Properties/Environment/Variables/FORGE_TOKEN", json!({"Ref": "ForgeAppId"})),
            ("/Resources/AdmitFunction/Properties/Environment/Variables/CALLERS_SECRET", json!("{{resolve:secretsmanager:callers}}")),
            ("/Rules/OnlyLocalTakesSecretsAsParameters/Assertions/0", Value::Null),
        ],
    );
}

fn readers_of_the_token(template: &Value) -> Vec<String> {
    let mut breaches = Vec::new();
    for secrets in SecretsOf::BOTH {
        let template = resolved(template, secrets);
        let token = secret_arn(&template["Outputs"]["ForgeTokenSecret"]["Value"]).expect("the output names a secret");
        for (binary, function) in functions(&template) {
            let role = &template["Resources"][function["Role"]["Fn::GetAtt"][0].as_str().unwrap_or_default()];
            let mut allowed = list(&role["Properties"]["Policies"]).into_iter().flat_map(|one| rights(&one["PolicyDocument"]));
            if allowed.any(|(_, on)| on == token || on.contains('*')) != CALL_THE_FORGE.contains(&binary) {
                breaches.push(format!("{binary}: exactly {CALL_THE_FORGE:?} may read {token}"));
            }
        }
    }
    breaches
}

#[test]
fn only_functions_that_call_the_forge_can_read_its_token() {
    let all_keys = "arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}-??????";
    hold(
        readers_of_the_token,
        &[
            ("/Resources/AdmitRole/Properties/Policies/0/PolicyDocument/Statement/1/Resource/Fn::If/1/Fn::GetAtt/0", json!("ForgeSecret")),
            ("/Resources/WebhookRole/Properties/Policies/0/PolicyDocument/Statement/2/Fn::If/1/Resource", json!({"Fn::Sub": all_keys})),
            ("/Resources/NotifyRole/Properties/Policies/0/PolicyDocument/Statement/2/Fn::If/1/Resource", json!("*")),
        ],
    );
}

fn migration(template: &Value) -> Vec<String> {
    let template = resolved(template, SecretsOf::Stack);
    let grants = hex::encode(Sha256::digest(documents::read("docs/sql/grants.sql")));
    let mut breaches = Vec::new();
    for (property, wanted) in [("Schema", json!(migrations::versions().last())), ("Grants", json!(grants[..12]))] {
        if template["Resources"]["Migration"]["Properties"][property] != wanted {
            breaches.push(format!("a deployment would not migrate: give the resource Migration of template.yaml {property}: {wanted}"));
        }
    }
    for (binary, function) in functions(&template) {
        let database = &function["Environment"]["Variables"]["DATABASE_SECRET"];
        if !database.is_null() && !database.to_string().contains("${Migration.Address}") {
            breaches.push(format!("{binary} does not wait for the migration"));
        }
    }
    breaches
}

#[test]
fn a_deployment_applies_new_migrations_and_rights_before_it_updates_a_function() {
    hold(
        migration,
        &[
            ("/Resources/Migration/Properties/Schema", json!(38)),
            ("/Resources/Migration/Properties/Grants", json!("0")),
            ("/Resources/SweepFunction/Properties/Environment/Variables/DATABASE_SECRET", json!("sweep#database_url")),
        ],
    );
}
