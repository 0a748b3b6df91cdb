use serde_json::json;

use super::*;
use crate::secrets::{Audience, NOT_SHOWN, Origin, Patterns, is_secret, shown, stored};

const COMMIT: &str = "4f2a9c1e7b3d5a6f8091c2d3e4f5a6b7c8d9e0f1";
const DIGEST: &str = "sha256:9b74c9897bac770ffc029102a200c5de9b74c9897bac770ffc029102a200c5de";

/// Keys with dots between them, or the JSON of `at`.
fn at(place: &str) -> Vec<Step> {
    serde_json::from_str(place).unwrap_or_else(|_| place.split('.').map(|key| Step::Key(key.to_owned())).collect())
}

fn wide<'f>(path: &'f str, patterns: &'f Patterns) -> InFile<'f> {
    patterns.in_file(path, Origin::OutsideSecret).read_by(Audience::Wide)
}

/// Tries each value at each place, as a text and as JSON. Returns the pairs that a wide audience reads, and those that it does not read.
fn shown_and_hidden(path: &str, places: &str, values: &str) -> (Vec<String>, Vec<String>) {
    let mut shown = Vec::new();
    let mut hidden = Vec::new();
    for place in places.split_whitespace() {
        for text in values.replace("COMMIT", COMMIT).replace("DIGEST", DIGEST).split_whitespace() {
            for value in serde_json::from_str::<Value>(text).into_iter().chain([json!(text)]) {
                let list = if is_secret(&at(place), &value, wide(path, Patterns::NONE)) { &mut hidden } else { &mut shown };
                list.push(format!("{place}={value}"));
            }
        }
    }
    (shown, hidden)
}

#[test]
fn versions_images_digests_booleans_and_small_numbers_are_shown() {
    let tags = "v42 1.4.2 1.4.2-rc.1 sha-1a2b3c4 main-1a2b3c4 1a2b3c4 COMMIT latest 20261001.3 123456 build-17 v2@DIGEST";
    let mut hidden = Vec::new();
    for (path, places, values) in [
        (
            "values.yaml",
            r#"image.tag tag imageTag IMAGE_TAG auth.image.tag AUTH_IMAGE_TAG image.|tag source.|ref spec.source.targetRevision appVersion
               versions.cart versions.auth GIT_SHA commit buildNumber variable.image_tag.default ["images",{"name":"token"},"newTag"]
               ["parameters",{"name":"image.tag"},"value"] ["env",{"name":"APP_VERSION"},"value"] ["images","ghcr.io/acme/shop"]"#,
            tags,
        ),
        ("envs/versions.yaml", "cart prod.cart auth", tags),
        ("cart/VERSION", "[]", tags),
        ("values.yaml", "image.tag", "v10-broken 1.25-alpine3.19 RELEASE.2026-10-01T12-00-00Z 2.0-SNAPSHOT pr-12-COMMIT"),
        ("values.yaml", "chart.version targetRevision", "^1.4 1.x release/1.4 HEAD"),
        ("values.yaml", "cart anything.else", "v42 1.4.2-rc.1 sha-1a2b3c4 main-1a2b3c4 ghcr.io/acme/shop:v2 acme/shop@DIGEST"),
        (
            "values.yaml",
            r#"image sidecarImage ["containers",{"name":"a"},"image"] ["images",{}] image.repository ["images",{"name":"a"},"newName"]"#,
            "nginx nginx:1.25 acme/shop:COMMIT registry.example:5000/auth-token:v2@DIGEST 123456789012.dkr.ecr.eu-west-1.amazonaws.com/shop",
        ),
        ("values.yaml", "image.digest digest imageDigest image.tag", "DIGEST"),
        ("values.yaml", "ingress.enabled auth.enabled NEO4J_AUTH", "true false off"),
        ("values.yaml", "replicas replicaCount anything limits.cpu", "0 3 -1 0.5 250 500m 30s 80%"),
        ("values.yaml", "service.port tokenTTL timeoutSeconds maxConnections limits.memory", "8080 30000 1024Mi"),
        ("Chart.lock", "generated", "2026-10-01T12:00:00.5+02:00"),
    ] {
        hidden.extend(shown_and_hidden(path, places, values).1);
    }
    assert!(hidden.is_empty(), "{hidden:#?}");
}

#[test]
fn no_made_up_secret_is_shown_under_any_hard_name() {
    let names = r#"env.NEO4J_AUTH REDIS_AUTH PAGERDUTY_ROUTING_KEY DISCORD_HOOK mattermost.url SENTRY_DSN conn door.pin unlockCode tokn x
        password.x HONEYCOMB_TEAM DD_APP wifi.phrase ADMIN_HASH twilio.sid license AUTH_TAG KEY_VERSION PASSWORD_SHA secret.sha
        PASSWORD_DIGEST imagePullAuth image.pullAuth images.registryAuth versions.NEO4J_AUTH hashtag login.|tag NEO4J_AUTH.|name []
        ["env",{"name":"BROKER"},"value"] ["args",{}] ["args",{"^":"--conn="}] config.|yaml.upstream"#;
    let secrets = "neo4j/newFAKEpw99 COMMIT 1a2b3c4d 482913 4711 hunter2 correcthorse admin:hunter2 admin/user:hunter2 summer-2026 DIGEST \
        R0FAKE7kq2Zx9Lm4Tt8Vw1Yb6Nc3Hd5J 3f2b8c1e-7a4d-4e9b-b1c6-0d5e8f7a9c21 RkFLRXNlY3JldA== p@ss.w0rd! 10.20.30.40 \
        https://discord.com/api/webhooks/1/FAKE chat.example.com/hooks/fake7kq2zx9 https://fake@o1.ingest.example/2";
    let (shown, _) = shown_and_hidden("values.yaml", names, secrets);
    assert!(shown.is_empty(), "{shown:#?}");
}

#[test]
fn a_harmless_form_is_hidden_under_the_name_of_a_secret() {
    for (path, places, values) in [
        ("values.yaml", "db.password NEO4J_AUTH door.pin card.cvv", "123 v42 1.2.3 sha-1a2b3c4"),
        // A caller can select a text by a part of its secret.
        ("values.yaml", r#"["args",{"^":"--door=482"}] broker.|tag"#, "913"),
        ("versions.yaml", "pin deployKey", "482913 COMMIT"),
    ] {
        let (shown, _) = shown_and_hidden(path, places, values);
        assert!(shown.is_empty(), "{shown:#?}");
    }
}

#[test]
fn a_secret_is_hidden_under_the_key_of_a_version() {
    let secrets = "ghp_FAKE7kq2Zx9Lm4Tt8Vw1Yb6Nc3Hd5J R0FAKE7kq2Zx9Lm4Tt8Vw1Yb6Nc3Hd5J ann:hunter2@ghcr.io/shop p@ss.w0rd! https://a/b?c=d";
    let (shown, _) = shown_and_hidden("values.yaml", "image.tag image version source.|ref", secrets);
    assert!(shown.is_empty(), "{shown:#?}");
}

#[test]
fn the_patterns_overrule_the_list() {
    let patterns =
        Patterns { secret: vec!["image.tag".to_owned()], plain: vec!["logLevel".to_owned(), "hosts".to_owned()], ..Patterns::default() };
    let value = json!({ "image": { "tag": "v2" }, "logLevel": "debug", "mode": "debug", "hosts": ["a.example"], "replicas": 2 });
    let expected = json!({ "image": { "tag": NOT_SHOWN }, "logLevel": "debug", "mode": NOT_SHOWN, "hosts": ["a.example"], "replicas": 2 });
    assert_eq!(shown(&[], &value, wide("a.yaml", &patterns)), expected);
}

#[test]
fn a_plain_pattern_shows_a_known_secret_only_by_its_name() {
    let patterns = Patterns { plain: vec!["env.*".to_owned(), "token".to_owned(), "url".to_owned()], ..Patterns::default() };
    let value = json!({ "env": { "MODE": "fast", "DB_PASSWORD": "FAKE" }, "token": "blue", "url": "mysql://app:FAKE@db" });
    let expected = json!({ "env": { "MODE": "fast", "DB_PASSWORD": NOT_SHOWN }, "token": "blue", "url": NOT_SHOWN });
    assert_eq!(shown(&[], &value, wide("a.yaml", &patterns)), expected);
}

#[test]
fn an_entry_shows_the_names_of_its_access_and_no_other_text() {
    let known = access_words(["Ann@example.com", "billing", "admin"]);
    let entry = json!({ "name": "user:ann@example.com", "role": "admin", "door": "4711", "line": "ann:$apr1$FAKE" });
    let expected = json!({ "name": "user:ann@example.com", "role": "admin", "door": NOT_SHOWN, "line": NOT_SHOWN });
    assert_eq!(shown(&at("members"), &entry, wide("a.yaml", Patterns::NONE).in_entry_of(&known)), expected);
}

#[test]
fn a_rejection_quotes_only_harmless_values_to_a_wide_audience() {
    for (place, found, expected) in [
        ("env.NEO4J_AUTH", "neo4j/FAKEpw99", NOT_SHOWN),
        ("url", "mysql://(not shown)@db/FAKE", NOT_SHOWN),
        ("env", "{a: FAKE, b: 2}", NOT_SHOWN),
        ("image.tag", "1.10", "1.10"),
        ("replicas", "the text \"3\"", "the text \"3\""),
    ] {
        let message = |found: &str| format!("a.yaml: {place}: the value is {found}, not absent as \"was\" says");
        assert_eq!(stored::rejection_for(&message(found), Patterns::NONE, |_| Audience::Wide), message(expected));
        assert_eq!(stored::rejection(&message(found), Patterns::NONE), message(found));
    }
}

#[test]
fn a_rejection_that_the_database_has_cut_quotes_no_secret() {
    let start = format!("a.yaml: {}.NEO4J_AUTH: the value is ", "k".repeat(979));
    let cut: String = format!("{start}neo4j/FAKEpw99, not x as \"was\" says").chars().take(1_024).collect();
    assert!(cut.contains("FAKE") && stored::quotes_value(&cut), "{cut}");
    assert_eq!(stored::rejection_for(&cut, Patterns::NONE, |_| Audience::Wide), start + NOT_SHOWN);
}

#[test]
fn a_stored_line_keeps_only_its_harmless_values() {
    for line in [
        "a.yaml: image.tag = v2, − debug, NEO4J_AUTH = X, and 3 more",
        "a.yaml: ports + 8080, + 9090, env + X, − X",
        "a.yaml: written",
        "door.txt: X",
        "codes.txt: − X, + X",
    ] {
        let stored = line.replace('X', "neo4j/FAKE");
        assert_eq!(stored::changes(&stored, Patterns::NONE, Audience::Wide), line.replace('X', NOT_SHOWN));
        assert_eq!(stored::changes(&stored, Patterns::NONE, Audience::Trusted), stored);
    }
}

#[test]
fn a_name_loses_the_items_that_are_not_harmless() {
    let patterns = Patterns { plain: vec!["b.yaml:hosts".to_owned()], ..Patterns::default() };
    for (subject, expected) in [
        ("a.yaml:env[NEO4J_AUTH=neo4j/FAKE],tag", "a.yaml:env[(not shown)],tag"),
        (r#"a.yaml:hosts["FAKE,]"],b.yaml#1:hosts[db]"#, "a.yaml:hosts[(not shown)],b.yaml#1:hosts[db]"),
        ("a.yaml:jobs[name=a].args[FAKE~0123456789ab", "a.yaml:jobs[name=a].args[(not shown)]"),
        ("a.yaml:env[{name: A, value: FAKE}]", "a.yaml:env[(not shown)]"),
    ] {
        assert_eq!(stored::subject(subject, &patterns), expected);
    }
    for subject in ["shop[prod]", "a.yaml:env[name=A].value", "a.yaml:env[name=A],env[{name: B}]", "a.yaml:images[shop:v2],ports[80]"] {
        assert_eq!(stored::subject(subject, &patterns), subject);
    }
}
