use std::collections::HashMap;

use shared::hot_row::Mode;

use super::*;

fn table(pairs: &[(&str, &str)]) -> impl Fn(&str) -> Option<String> {
    let table: HashMap<String, String> = pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    move |name| table.get(name).cloned()
}

const DATABASE: (&str, &str) = ("DATABASE_URL", "mysql://root:hunter2@127.0.0.1:3306/muster");

#[test]
fn one_error_lists_every_problem() {
    let none = table(&[]);
    assert_eq!(AdmitConfig::from(&none).expect_err("nothing is set").problems.len(), 2);
    assert_eq!(WebhookConfig::from(&none).expect_err("nothing is set").problems.len(), 2);
    assert_eq!(RunnerConfig::from(&none).expect_err("nothing is set").problems.len(), 6);
    assert_eq!(OpsConfig::from(&none).expect_err("nothing is set").problems.len(), 7);
    let all = table(&[
        ("DATABASE_URL", "postgres://x"),
        ("STAGE", "staging"),
        ("DEV_PRINCIPAL", "a b"),
        ("OPERATOR_CLAIM", "groups"),
        ("STRICT_TARGETS", "yes"),
    ]);
    let problems = AdmitConfig::from(&all).expect_err("all is wrong").problems;
    for name in ["DATABASE_URL", "STAGE", "DEV_PRINCIPAL", "OPERATOR_VALUE", "STRICT_TARGETS"] {
        assert!(problems.iter().any(|problem| problem.contains(name)), "{name} is missing in {problems:#?}");
    }
}

#[test]
fn hot_row_settings_are_checked_against_their_limits() {
    let read = |pairs: &[(&str, &str)]| AdmitConfig::from(&table(&[&[DATABASE, ("STAGE", "prod")], pairs].concat()));
    let default = read(&[("HOT_ROW_MODE", "")]).expect("valid");
    assert_eq!((default.merging, default.concurrency), (Merging::default(), 1));
    let merging = read(&[("HOT_ROW_MODE", "off"), ("HOT_ROW_GROUP_MAX", "64"), ("HOT_ROW_WAITING_MAX", "128")]).expect("valid").merging;
    assert_eq!(merging.mode, Mode::Off);
    assert_eq!((merging.limits.group_max, merging.limits.waiting_max), (64, 128));
    for wrong in [("HOT_ROW_MODE", "yes"), ("HOT_ROW_GROUP_MAX", "1001"), ("HOT_ROW_WAITING_MAX", "-1")] {
        let problems = read(&[wrong]).expect_err("out of bounds").problems;
        assert!(problems.len() == 1 && problems[0].contains(wrong.0), "{problems:?}");
    }
}

#[test]
fn dev_principal_is_refused_in_production() {
    let prod = table(&[DATABASE, ("STAGE", "prod"), ("DEV_PRINCIPAL", "dev")]);
    let problems = AdmitConfig::from(&prod).expect_err("a way around the authorizer").problems;
    assert_eq!(problems.len(), 1);
    assert!(problems[0].contains("DEV_PRINCIPAL"));
    let local = table(&[DATABASE, ("STAGE", "local"), ("DEV_PRINCIPAL", "dev"), ("STRICT_TARGETS", "true")]);
    let config = AdmitConfig::from(&local).expect("valid");
    assert_eq!(config.callers.dev_principal.map(|who| who.to_string()), Some("dev".to_owned()));
    assert!(config.strict_targets);
    // The template passes an unset parameter as an empty text.
    let empty = table(&[DATABASE, ("STAGE", "prod"), ("DEV_PRINCIPAL", ""), ("OPERATOR_CLAIM", ""), ("OPERATOR_VALUE", "")]);
    let config = AdmitConfig::from(&empty).expect("valid");
    assert!(config.callers.dev_principal.is_none() && config.callers.operators.is_none() && !config.strict_targets);
}

#[test]
fn no_error_or_log_shows_a_secret() {
    for wrong in ["mysql://root:hunter2@", "mysql://root:hun/ter2@h:1/d", "mysql://root:1?hunter2=x", "hunter2", "mysql://u:hunter2@h:1"] {
        let error = AdmitConfig::from(&table(&[("DATABASE_URL", wrong), ("STAGE", "prod")])).expect_err(wrong);
        assert!(!format!("{error} {error:?}").contains("ter2"), "{error}");
    }
    let config = AdmitConfig::from(&table(&[DATABASE, ("STAGE", "prod")])).expect("valid");
    assert!(!format!("{config:?}").contains("hunter2"));
    assert!(config.database.url.expose().contains("hunter2"));
}

#[test]
fn production_always_uses_tls_for_the_database() {
    let read = |pairs: &[(&str, &str)]| AdmitConfig::from(&table(&[&[DATABASE], pairs].concat()));
    let prod = read(&[("STAGE", "prod"), ("DATABASE_SECRET", "muster/admit#database_url"), ("SANDBOXES", "20+2+2")]).expect("valid");
    assert_eq!(prod.database.tls, Tls::Always { authorities: Vec::new() });
    assert_eq!(prod.database.secret, Some(SecretKey { secret: "muster/admit".into(), key: "database_url".into() }));
    assert_eq!(prod.database.sandboxes, Some(24));
    let rds = read(&[("STAGE", "prod"), ("DATABASE_CA", "rds")]).expect("valid");
    assert!(matches!(rds.database.tls, Tls::Always { authorities } if authorities.len() > 100_000));
    let local = read(&[("STAGE", "local"), ("DATABASE_CA", "")]).expect("valid");
    assert_eq!((local.database.tls, local.database.secret, local.database.sandboxes), (Tls::AsAddressed, None, None));
    for wrong in [("DATABASE_CA", "/nowhere/ca.pem"), ("DATABASE_SECRET", "muster"), ("DATABASE_SECRET", "#x"), ("SANDBOXES", "20+x")] {
        let problems = read(&[("STAGE", "prod"), wrong]).expect_err("nonsense").problems;
        assert!(problems.len() == 1 && problems[0].contains(wrong.0), "{problems:?}");
    }
}

#[test]
fn two_webhook_secrets_are_accepted_during_a_rotation() {
    let queue = ("MR_STATUS_QUEUE_URL", "http://127.0.0.1:4566/000000000000/mr-status");
    let config = WebhookConfig::from(&table(&[("WEBHOOK_TOKEN", "old-secret-1, new-secret-2"), queue])).expect("valid");
    let tokens: Vec<_> = config.tokens.iter().map(Secret::expose).collect();
    assert_eq!(tokens, ["old-secret-1", "new-secret-2"]);
    for bad in [",", "a,", "a,b,c", " ", "é"] {
        assert!(WebhookConfig::from(&table(&[("WEBHOOK_TOKEN", bad), queue])).is_err(), "{bad:?}");
    }
}

#[test]
fn a_trailing_slash_is_removed_from_addresses() {
    let config = RunnerConfig::from(&table(&[
        DATABASE,
        ("STAGE", "prod"),
        ("GITLAB_URL", "https://gitlab.example.com/sub/"),
        ("GITLAB_TOKEN", "t"),
        ("EVENTS_QUEUE_URL", "https://sqs.eu-west-1.amazonaws.com/1/events"),
        ("CLAIM_ROUND_FUNCTION", "muster-claim-round"),
    ]))
    .expect("valid");
    assert_eq!(config.forge_url, "https://gitlab.example.com/sub");
    assert_eq!(config.stage, Stage::Prod);
}

/// The forge that these variables name, or their problems.
fn forge_of(pairs: &[(&str, &str)]) -> Result<String, String> {
    let others = [DATABASE, ("STAGE", "prod"), ("EVENTS_QUEUE_URL", "https://sqs.example/events"), ("CLAIM_ROUND_FUNCTION", "f")];
    let config = RunnerConfig::from(&table(&[&others, pairs].concat())).map_err(|error| error.to_string())?;
    Ok(format!("{} {} {}", config.forge.key(), config.forge_url, config.forge_token.expose()))
}

const URL: (&str, &str) = ("FORGE_URL", "https://a.example/");
const TOKEN: (&str, &str) = ("FORGE_TOKEN", "hunter2");

#[test]
fn the_forge_is_read_from_the_general_names_or_from_those_of_gitlab() {
    let url = ("GITLAB_URL", "https://a.example");
    let token = ("GITLAB_TOKEN", "hunter2");
    for (given, forge) in [
        (&[URL, TOKEN][..], "gitlab"),
        (&[("FORGE", ""), ("FORGE_URL", ""), url, token], "gitlab"),
        (&[("FORGE", "GitLab"), URL, token], "gitlab"),
        (&[URL, TOKEN, url, token], "gitlab"),
        (&[("FORGE", "Gitea "), URL, TOKEN, ("GITLAB_URL", "")], "gitea"),
        (&[("FORGE", "forgejo"), URL, TOKEN, ("GITLAB_TOKEN", "of-another-program")], "gitea"),
        (&[("FORGE", "GitHub"), URL, TOKEN, ("FORGE_APP_ID", "Iv1.8a61")], "github"),
    ] {
        assert_eq!(forge_of(given), Ok(format!("{forge} https://a.example hunter2")), "{given:?}");
    }
}

#[test]
fn contradictory_forge_settings_are_refused() {
    for (given, said) in [
        ([URL, TOKEN, ("FORGE", "svn")], "FORGE is \"svn\"; give gitlab"),
        ([URL, TOKEN, ("FORGE_APP_ID", "7")], "FORGE_APP_ID is set although FORGE is gitlab"),
        ([URL, ("FORGE", "github"), ("FORGE_APP_ID", "7")], "FORGE_TOKEN is not set; give the private key"),
        ([URL, ("FORGE", "github"), ("FORGE_APP_ID", "--BEGIN hunter2")], "FORGE_APP_ID is not an id"),
        ([URL, TOKEN, ("GITLAB_URL", "https://b.example")], "FORGE_URL and GITLAB_URL"),
        ([URL, TOKEN, ("GITLAB_TOKEN", "hunter3")], "FORGE_TOKEN and GITLAB_TOKEN"),
        ([("FORGE", "gitea"), TOKEN, ("GITLAB_URL", "https://a.example")], "GITLAB_URL is set although FORGE is gitea"),
        ([("FORGE", "gitea"), URL, ("GITLAB_TOKEN", "hunter3")], "FORGE_TOKEN is not set; give a Gitea token"),
    ] {
        let error = forge_of(&given).expect_err(said);
        assert!(error.contains(said) && !error.contains("hunter"), "{error}");
    }
}

#[test]
fn a_public_issuer_needs_member_claims() {
    for mode in ["jwt", "tokens"] {
        let usual = [DATABASE, ("STAGE", "prod"), ("CALLERS_SIGN_IN_WITH", mode), ("JWT_AUDIENCE", "muster")];
        let read = |pairs: &[(&str, &str)]| AdmitConfig::from(&table(&[&usual, pairs].concat()));
        let google = ("JWT_ISSUER", "https://accounts.google.com");
        let problems = read(&[google]).expect_err("strangers could sign in").problems;
        assert!(problems.len() == 1 && problems[0].contains("set MEMBER_CLAIMS"), "{problems:?}");
        read(&[google, ("MEMBER_CLAIMS", "hd=example.com")]).expect("only members sign in");
        read(&[("JWT_ISSUER", "https://login.example.com")]).expect("the company's own issuer");
    }
}
