use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

use super::*;

/// Keys with dots between them, or the JSON of `at`.
fn at(place: &str) -> Vec<Step> {
    serde_json::from_str(place).unwrap_or_else(|_| place.split('.').map(|key| Step::Key(key.to_owned())).collect())
}

fn unset(place: &str) -> Edit {
    serde_json::from_value(json!({ "at": at(place), "unset": true })).expect("an edit")
}

#[test]
fn a_name_makes_a_value_secret_only_by_its_end() {
    let secret = r#"db.password DB_PASS MYSQL_PWD PGPASSWORD clientSecret auth.adminToken AWS_SECRET_ACCESS_KEY SECRET_KEY_BASE apiKey password2
        db.pasword DB_PASSWROD
        password.value variable.db_password.default secrets.stripe passwords.ann a.b.stringData.url secret.data.url password.|tag
        credentials.|yaml.a values.|yaml.db.password ["env",{"name":"DB_PASSWORD"},"value"] [{"path":"/stringData/url"},"value"]"#;
    let plain = r#"secretName existingSecret auth.existingSecretKey imagePullSecret tlsSecret tokenTTL token-service token-service.image.tag
        passport passwordless password.minLength
        token.image.tag secret.name secrets.provider external-secrets.chart passwordFile maxTokens bypass proxy_pass secretKeyRef.key
        search.data.image.tag ["images",{"name":"token"},"newTag"] ["env",{"name":"DB_PASSWORD"},"valueFrom","secretKeyRef","name"]"#;
    for (places, expected) in [(secret, true), (plain, false)] {
        for place in places.split_whitespace() {
            assert_eq!(is_secret(&at(place), &json!("hunter2"), InFile::guessed(Origin::Unread)), expected, "{place}");
        }
    }
    for harmless in [json!(false), json!(""), json!("${DB_PASSWORD}"), json!("{{ .Values.token }}"), json!("v1.2.3")] {
        assert!(!is_secret(&at("token"), &harmless, InFile::guessed(Origin::Unread)), "{harmless}");
    }
    assert!(is_secret(&at("password"), &json!(1234), InFile::guessed(Origin::OutsideSecret)));
}

#[test]
fn a_value_loses_its_secrets_and_keeps_the_rest() {
    for value in [
        json!("postgres://app:hunter2@kept/shop"),
        json!("redis://:hunter2@kept"),
        json!("app:hunter2@tcp(kept)/shop"),
        json!("https://hunter2hunter2hunter2@kept/1"),
        json!("jdbc:mysql://kept/shop?user=a&password=hunter2"),
        json!("Server=kept;Pwd=hunter2;"),
        json!("-Ddb.password=hunter2 -Dkept"),
        json!("a: kept\npassword: two hunter2\n"),
        json!("a=kept\ndb.password = two hunter2\n"),
        json!({ "api_token": ["hunter2"], "adminPasswords": ["hunter2"], "imagePullSecrets": ["kept"] }),
        json!("token: |\n  hunter2\nb: kept\n"),
        json!("kept\n-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n"),
        json!("{{- if .Values.a }}\nkind: Secret\ndata:\n  kept: |\n    hunter2: a\n{{- end }}\n"),
        json!(r#"{"kind": "Secret", "data": {"kept": "hunter2"}}"#),
        json!("env:\n- value: hunter2\n  name: KEPT_TOKEN\n- {name: A, value: kept}\n"),
        json!(["kept", "--password", "hunter2"]),
        json!([{ "name": "DB_PASSWORD", "value": "hunter2" }, { "name": "A", "value": "kept" }]),
        json!({ "a": { "kind": "Secret", "data": { "a": "hunter2" } }, "b": { "kind": "ConfigMap", "data": { "a": "kept" } } }),
        json!({ "secretGenerator": [{ "name": "kept", "literals": ["url=hunter2"] }] }),
    ] {
        let text = shown(&at("a"), &value, InFile::guessed(Origin::OutsideSecret)).to_string();
        assert!(!text.contains("hunter2") && text.contains("kept"), "{value}: {text}");
    }
}

#[test]
fn usual_values_of_deploys_are_no_secrets() {
    for text in [
        "registry.example/auth-token:v2",
        "docker://shop:v1@sha256:12ab",
        "git::ssh://git@example.com/modules/secret?ref=v2",
        "https://acme@dev.azure.com/acme/shop",
        "postgres://app:$(DB_PASSWORD)@db/shop",
        "http://token:8080/a",
        "arn:aws:secretsmanager:eu-west-1:1:secret:db",
        "pypi-mirror-2027-01-31-12ab",
        "ASIA-PACIFIC-CLUSTER-1",
        "--use-token --verbose",
        "automountServiceAccountToken: false # why\nsecret:\n  secretName: db\npassword: \"\"\ntoken: ${{ secrets.A }}\n",
    ] {
        assert_eq!(shown(&at("a"), &json!(text), InFile::guessed(Origin::Unread)), text);
    }
}

#[test]
fn a_file_keeps_its_lines() {
    let file =
        "# Shop\r\nkind: Secret\r\ndata:\r\n  url: hunter2\r\n---\nkind: ConfigMap\ndata:\n  a: b\nenv:\n- name: TOKEN\n  value: hunter2\n";
    assert_eq!(shown_file("a.yaml", file, Patterns::NONE), file.replace("hunter2", NOT_SHOWN));
    assert_eq!(shown_file(".env", "A=b\nTOKEN='hunter 2'\n", Patterns::NONE), "A=b\nTOKEN='(not shown)'\n");
}

#[test]
fn a_secret_is_found_at_any_depth_and_in_a_text() {
    let levels: Vec<String> = (1..=150).map(|level| format!("a{level}: &a{level} [*a{}]", level - 1)).collect();
    let file = "extra: {db: {kind: Secret}, map: {kind: ConfigMap}}\nall: {kind: SecretList}\nvalues: |\n  db:\n    kind: Secret\n";
    let with_many_aliases = format!("{file}a0: &a0 [x]\n{}\n", levels.join("\n"));
    assert!(edits::documents("a.yaml", &with_many_aliases, None).is_err());
    for (place, expected) in [
        ("extra.db.data.url", true),
        ("values.|yaml.db.data.url", true),
        (r#"["all","items",{"a":"b"},"data","url"]"#, true),
        ("extra.db.metadata.name", false),
        ("extra.map.data.url", false),
    ] {
        for text in [file, &with_many_aliases] {
            assert_eq!(
                is_secret(&at(place), &json!("x"), InFile::guessed(Origin::of_file("a.yaml", text, &unset(place), Patterns::NONE))),
                expected,
                "{place}"
            );
        }
    }
}

#[test]
fn only_the_file_shows_that_an_argument_is_a_password() {
    let file = "args: [serve, --password, hunter2]\n";
    for (place, expected) in [(r#"["args",{"^":"h"}]"#, true), (r#"["args",{"^":"s"}]"#, false)] {
        assert!(is_secret(&at(place), &json!("x"), InFile::guessed(Origin::Unread)), "{place}");
        assert_eq!(
            is_secret(&at(place), &json!("x"), InFile::guessed(Origin::of_file("a.yaml", file, &unset(place), Patterns::NONE))),
            expected,
            "{place}"
        );
    }
}

#[test]
fn a_log_has_neither_the_old_nor_the_new_password() {
    for line in
        [r#"~ password = "X" -> "X" # forces replacement"#, r#"token: "" => "X""#, r#"password = null -> "X""#, r#"{\"token\":\"X\"}"#]
    {
        assert_eq!(without_secrets(&line.replace('X', "hunter 2")), line.replace('X', "[secret]"));
    }
    assert_eq!(without_secrets(r#"password = "a\"b" secretName: db"#), r#"password = "[secret]" secretName: db"#);
}

#[test]
fn stored_sentences_lose_their_secrets() {
    for (line, secret) in [
        ("a.yaml: tag = v2, db.password = X, disk.data.size = 10Gi", "\"a, b\""),
        ("a.yaml: Deployment/shop env[name=DB_PASSWORD].value = X", "two words"),
        ("a.yaml: extra.db.data.url = X", "aHVudGVyMg=="),
        ("a.yaml: env + X, + ann, − db.password", "{name: TOKEN, value: a}"),
        ("URL: X", "mysql://a:b@c"),
    ] {
        assert_eq!(stored::changes(&line.replace('X', secret), Patterns::NONE, Audience::Trusted), line.replace('X', NOT_SHOWN));
    }
    let message = |key: &str, value: &str| format!("a.yaml: {key}: the value is {value}, not {value} as \"was\" says");
    assert_eq!(stored::rejection(&message("db.password", "a"), Patterns::NONE), message("db.password", NOT_SHOWN));
    assert_eq!(stored::rejection(&message("tag", "a"), Patterns::NONE), message("tag", "a"));
}

#[test]
fn the_value_decides_if_the_name_leaves_a_doubt() {
    let secret = r#"auth.fernetKey=made-up-1 bindpw=a erlangCookie=a passwords=a,b DB_PASSWORD_RO=a APP_KEY=a OPENAI_KEY=hunter2 AUTH_SALT=hunter2
        TOKEN_GITHUB=hunter2 DB_PASSWORD_EU=hunter2 clientKey=RANDOM tls.key=RANDOM cookie=RANDOM passwordSecret=RANDOM configSecret=RANDOM
        storageKey=0f8fad5b-d9cb-469f-a165-70867728950e ["env",{"name":"MAPS_KEY"},"value"]=RANDOM clientSecret=my-secret secret=change-me
        images.password=hunter2 images.registry-password=hunter2 images.auth-token=RANDOM tokenSecretKey=RANDOM password=123.456
        REGISTRY_SECRET=my-word keystoreSecret=changeit password=1.2.3-RANDOM credentials.|yaml.tls.secret=shop"#;
    let plain = "images.reset-password=77aa0cd images.reset-password.|tag=latest auth-token=1.4.256 tags.reset-password=2026.10.1 token=v42
        token=1.2.3-rc.1 llm.maxToken=4096 ingress.tls.secret=shop extraEnvVarsSecret=shop-env-2 passwordSecretKey=key-password
        ldapSecret=ldap-creds secretKeys.password=db-password privateKey=/etc/tls/a.key publicKey=RANDOM tag=RANDOM keyId=RANDOM
        topologyKey=kubernetes.io/hostname key=node-role.kubernetes.io/control-plane TOKEN_LIFETIME=86400s AUTH_MODE=oauth2
        auth=77aa0cd177aa0cd177aa0cd177aa0cd177aa0cd1 existingSecret=shop-db-7c9f8d6b5g CACHE_KEY=shop-v2";
    for (pairs, expected) in [(secret, true), (plain, false)] {
        for (place, value) in pairs.split_whitespace().filter_map(|pair| pair.split_once('=')) {
            let value = json!(value.replace("RANDOM", "q7ZkP2mXv9Lr4TbW8sYc"));
            assert_eq!(is_secret(&at(place), &value, InFile::guessed(Origin::Unread)), expected, "{place} {value}");
        }
    }
    assert_eq!(without_secrets("MAPS_KEY=q7ZkP2mXv9Lr4TbW8sYc key=name"), "MAPS_KEY=[secret] key=name");
}

fn patterns(secret: &str, plain: &str) -> Patterns {
    let list = |text: &str| text.split_whitespace().map(str::to_owned).collect();
    Patterns { secret: list(secret), plain: list(plain), ..Patterns::default() }
}

#[test]
fn patterns_overrule_the_guess() {
    let of_item = r#"["env",{"name":"PIN"},"value"]"#;
    for (secret, plain, place, expected) in [
        ("pin", "", "door.PIN", true),
        ("pin", "", "door.spin", false),
        ("*pin", "", "door.spin", true),
        ("door", "", "door.a.b", true),
        ("door.pin", "", "values.|yaml.door.pin", true),
        ("door.pin", "", r#"["door.pin"]"#, true),
        ("door.pin", "", "gate.pin", false),
        ("PIN", "", of_item, true),
        ("env[name=PIN].value", "", of_item, true),
        ("env[*].value", "", of_item, true),
        ("env[name=A].value", "", of_item, false),
        ("apps/:*", "", "a", true),
        ("./apps/**/*.yaml:a", "", "a", true),
        ("values.yaml:*", "", "[]", true),
        ("apps/*.yaml:a", "", "a", false),
        ("", "token", "a.token", false),
        ("", "token", "token.password", true),
        ("", "A_TOKEN", r#"["env",{"name":"A_TOKEN"},"value"]"#, false),
        ("", "stringData.host", "stringData.host", false),
        ("", "other.yaml:*", "token", true),
        ("pin", "*", "pin", true),
    ] {
        let patterns = patterns(secret, plain);
        assert_eq!(patterns.problems(), []);
        let file = patterns.in_file("apps/shop/values.yaml", Origin::Unread);
        assert_eq!(is_secret(&at(place), &json!("x"), file), expected, "{patterns:?} {place}");
    }
}

#[test]
fn a_pattern_reaches_into_maps_lists_and_texts() {
    for plain in ["", "a"] {
        let patterns = patterns("pin door.*", plain);
        for value in [
            json!({ "pin": 4711, "b": "kept" }),
            json!([{ "name": "PIN", "value": "4711" }, { "name": "B", "value": "kept" }]),
            json!(["kept", "--pin", "4711", "--pin=4711"]),
            json!("B=kept\nPIN=4711\n"),
            json!("b: kept\ndoor:\n  code: 4711\n"),
            json!("{{- if .a }}\nb: kept\npin:\n  - 4711\n{{- end }}\n"),
        ] {
            let text = shown(&at("a"), &value, patterns.in_file("a.yaml", Origin::Unread)).to_string();
            assert!(!text.contains("4711") && text.contains("kept"), "{value}: {text}");
        }
        assert_eq!(without_declared("wrong pin: 4711", "a.yaml", &patterns), "wrong pin: [secret]");
    }
    assert_eq!(shown_file("keys/door", "4711\n", &patterns("keys/:*", "")), NOT_SHOWN);
}

#[test]
fn a_pattern_that_would_match_nothing_is_refused() {
    for text in ["", ".", "a.yaml:", ":a", "apps/**", "a.yaml", ".env", "a,b", "a.yaml pin", "pin=1", "../a:b", "**.pin", "^pin", "a[0].b"]
    {
        assert_eq!(Patterns { secret: vec![text.to_owned()], ..Patterns::default() }.problems().len(), 1, "{text}");
    }
    assert_eq!(patterns("a", "a").problems().len(), 1);
}

const PARTS: [&str; 18] =
    ["token", ": ", "=", "\"", "\\", "'", " -> ", "\n", " ", "\u{a0}", "é", "://", "@tcp(", "[", "${{", "data:", "\n---", "- "];

proptest! {
    #[test]
    fn no_text_around_a_token_reveals_it(before in vec(select(&PARTS[..]), 0..12), after in vec(select(&PARTS[..]), 0..12)) {
        let text = format!("{}\nghp_{}\n{}", before.concat(), "hunter2".repeat(4), after.concat());
        let log: String = text.lines().map(without_secrets).collect();
        prop_assert!(!shown_file("a.yaml", &text, Patterns::NONE).contains("hunter2") && !log.contains("hunter2"));
    }
}

#[test]
fn a_secret_pattern_follows_moved_files() {
    for (pattern, other_patterns, files, folder, expected) in [
        ("a/*:pin", 0_usize, 2, "b", "a/*:pin /b/0.yaml:pin /b/1.yaml:pin"),
        ("a/:*", 0, 11, "b/c", "a/:* /b/c/:*"),
        ("a/:pin", 0, 1, "b:c", "a/:pin /b*c/0.yaml:pin"),
        ("a/:pin", 99, 1, "b", "**:pin"),
        ("a/:pin", 0, 1, "a/b", "a/:pin"),
        ("c/:pin", 0, 1, "b", "c/:pin"),
        ("pin", 0, 1, "b", "pin"),
    ] {
        let secret = (0..other_patterns).map(|number| format!("key{number}")).chain([pattern.to_owned()]).collect();
        let moves: Vec<_> = (0..files).map(|number| (format!("a/{number}.yaml"), format!("{folder}/{number}.yaml"))).collect();
        let after = Patterns { secret, ..Patterns::default() }.after_moves(&moves);
        assert_eq!(after.secret[other_patterns..].join(" "), expected);
        assert_eq!(after.problems(), []);
        assert_eq!(after.clone().after_moves(&moves), after);
    }
}

#[test]
fn a_pattern_for_a_new_path_also_hides_the_value_at_each_earlier_path() {
    let moves = [("first", "second"), ("second", "vault/last"), ("vault/last", "second"), ("other", "plain")];
    let moves = moves.map(|(old, new)| (format!("{old}.yaml"), format!("{new}.yaml")));
    let patterns = Patterns { secret: vec!["vault/:door".to_owned()], ..Patterns::default() }.before_moves(&moves);
    let hides = |path: &str, key: &str| is_secret(&at(key), &json!("open"), patterns.in_file(path, Origin::OutsideSecret));

    assert_eq!(["first.yaml", "second.yaml", "other.yaml"].map(|path| hides(path, "door")), [true, true, false]);
    assert!(!hides("first.yaml", "window"));
}
