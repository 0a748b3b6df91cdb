//! The server hands out its own program.

use muster_tests::journey::Journey;
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::running::{Server, muster, run};

#[tokio::test]
async fn a_job_gets_the_program_of_the_server_and_its_checksum() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let client = reqwest::Client::builder().no_proxy().build().expect("a client");
    let get = async |path: &str| client.get(format!("{}{path}", server.url)).send().await.expect("an answer");
    let uname = async |option: &str| {
        let mut command = tokio::process::Command::new("uname");
        command.arg(option);
        run(command).await.out.trim().to_owned()
    };
    let path = format!("/download/muster-{}-{}", uname("-s").await, uname("-m").await);
    let program = get(&path).await.bytes().await.expect("a body");
    assert!(program == std::fs::read(env!("CARGO_BIN_EXE_muster")).expect("the binary"));
    let checksum = get(&format!("{path}.sha256")).await.text().await.expect("a text");
    assert_eq!(checksum, format!("{}  muster\n", hex::encode(Sha256::digest(&program))));
    for other in ["muster-Plan9-mips", "..%2Fmuster.toml"] {
        let refused = get(&format!("/download/{other}")).await;
        assert!(refused.status() == 404 && refused.text().await.expect("a text").contains("only its own program"), "{other}");
    }

    let health: Value = get("/health").await.json().await.expect("JSON");
    let commit = health["commit"].as_str().map(|commit| format!(" ({commit})")).unwrap_or_default();
    assert_eq!(run(muster(&["--version"])).await.out, format!("muster {}{commit}\n", health["version"].as_str().expect("a version")));
}
