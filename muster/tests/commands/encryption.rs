//! In production, the server reaches its database only over TLS.

use muster_tests::forge::TOKEN;
use muster_tests::journey::Journey;

use crate::running::{muster, run};

/// No authority has signed the certificate of the test's database, so only a connection without TLS could succeed.
#[tokio::test]
async fn the_schema_is_not_read_or_migrated_without_tls_in_production() {
    let journey = Journey::new().await;
    let forge = journey.forge.url();
    let serve = ["serve", "--listen", "127.0.0.1:0", "--database", journey.world.url(), "--gitlab", &forge];
    for options in [&[][..], &["--migrate"]] {
        let mut command = muster(&[&serve[..], options].concat());
        command.env("GITLAB_TOKEN", TOKEN).env("STAGE", "prod");
        let done = run(command).await;
        assert!(done.code == Some(1) && done.err.contains("the database cannot be reached for the migrations"), "{done:?}");
    }
}
