//! Tests which callers a server accepts, and which of them may operate it.

use muster_tests::journey::Journey;
use serde_json::json;

use crate::running::{Done, Server, muster, run};

/// Creates a token as an operator would, and returns it with its line for the configuration.
async fn token(words: &[&str]) -> (String, String) {
    let made = run(muster(&[&["token", "--json"], words].concat())).await.json();
    ["token", "configuration"].map(|name| made[name].as_str().expect("a text").to_owned()).into()
}

#[tokio::test]
async fn callers_need_a_token_and_operator_actions_an_operator_token() {
    let journey = Journey::new().await;
    let ((ci, ci_line), (ana, ana_line)) = tokio::join!(token(&["ci"]), token(&["ana", "--operator"]));
    let plain = run(muster(&["token", "ci"])).await;
    assert!(plain.out.starts_with("muster_") && plain.out.lines().count() == 1 && plain.err.contains("[[token]]"), "{plain:?}");
    let spaced = run(muster(&["token", "HR portal"])).await;
    assert!(spaced.code == Some(2) && spaced.err.contains("without spaces"), "{spaced:?}");
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("muster.toml");
    for name in ["\"\"", "\"zoë\"", "\"muster:expiry\""] {
        std::fs::write(&file, ci_line.replace("\"ci\"", name)).expect("it can be written");
        let refused = run(muster(&["serve", "--config", file.to_str().expect("text")])).await;
        assert!(refused.code == Some(2) && refused.err.contains(&format!("token {name}")), "{refused:?}");
    }
    std::fs::write(&file, format!("{ci_line}\n{ana_line}")).expect("it can be written");
    let server = Server::start(&journey, &[("MUSTER_CONFIG", file.to_str().expect("text"))]).await;
    let as_bearer = async |token: Option<&str>, words: &[&str]| -> Done {
        let mut command = muster(&[&["--url", &server.url, "--json"], words].concat());
        command.envs(token.map(|token| ("MUSTER_TOKEN", token)));
        run(command).await
    };
    assert_eq!(as_bearer(Some(&ci), &["status"]).await.code, Some(0));
    let refused = as_bearer(Some(&ci), &["pause", "--reason", "x"]).await;
    assert_eq!((refused.code, &refused.json()["type"]), (Some(3), &json!("/problems/not-an-operator")), "{refused:?}");
    assert_eq!(as_bearer(Some(&ana), &["pause", "--reason", "x", "--except", "revokes"]).await.code, Some(0));
    for wrong in [None, Some("muster_wrong")] {
        let refused = as_bearer(wrong, &["status"]).await;
        assert!(refused.code == Some(3) && refused.err.contains("MUSTER_TOKEN"), "{refused:?}");
    }

    let (new, new_line) = token(&["list", "--create"]).await;
    let list = async || run(muster(&["token", "list", "--config", file.to_str().expect("text")])).await;
    assert_eq!(run(muster(&["token", "revoke"])).await.code, Some(2));
    std::fs::write(&file, format!("{new_line}\nwebhook_token = 'x'")).expect("it can be written");
    assert!(list().await.err.contains("move it up"));
    assert!(as_bearer(Some(&new), &["status"]).await.err.contains("has a mistake"));
    assert_eq!(as_bearer(Some(&ci), &["status"]).await.code, Some(0));
    std::fs::write(&file, new_line).expect("it can be written");
    assert!(list().await.out.starts_with("list\tcaller\t"));
    assert_eq!(as_bearer(Some(&new), &["status"]).await.code, Some(0));
    assert_eq!(as_bearer(Some(&ci), &["status"]).await.code, Some(3));
    std::fs::write(&file, "").expect("it can be written");
    assert_eq!(as_bearer(None, &["status"]).await.code, Some(3));
}

#[tokio::test]
async fn a_server_without_sign_in_refuses_a_public_address() {
    let journey = Journey::new().await;
    let mut command = muster(&["serve", "--listen", "192.0.2.1:0", "--gitlab", &journey.forge.url(), "--database", journey.world.url()]);
    command.env("GITLAB_TOKEN", "x");
    let refused = run(command).await;
    assert!(refused.code == Some(2) && refused.err.contains("JWT_ISSUER"), "{refused:?}");
    let mut command = muster(&["serve"]);
    command.env("MUSTER_CONFIG", "/nowhere/muster.toml");
    let missing = run(command).await;
    assert!(missing.code == Some(2) && missing.err.contains("/nowhere/muster.toml"), "{missing:?}");
}

#[tokio::test]
async fn a_server_starts_only_if_it_can_keep_strangers_out() {
    let journey = Journey::new().await;
    let public_issuer = [("JWT_ISSUER", "https://accounts.google.com"), ("JWT_AUDIENCE", "muster")];
    for (settings, cure) in [(&[][..], "muster token NAME --operator"), (&public_issuer[..], "set MEMBER_CLAIMS")] {
        // No port has this name, so the server cannot start by a mistake.
        let mut command =
            muster(&["serve", "--listen", "127.0.0.1:none", "--gitlab", &journey.forge.url(), "--database", journey.world.url()]);
        command.env_remove("ALLOW_NO_SIGN_IN").env("GITLAB_TOKEN", "x").envs(settings.iter().copied());
        let refused = run(command).await;
        assert!(refused.code == Some(2) && refused.err.contains(cure), "{refused:?}");
    }

    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, token(&["ci"]).await.1).expect("it can be written");
    let server = Server::start(&journey, &[("MUSTER_CONFIG", file.path().to_str().expect("text")), ("ALLOW_NO_SIGN_IN", "")]).await;
    assert_eq!(server.run(&["status"]).await.code, Some(3));
}
