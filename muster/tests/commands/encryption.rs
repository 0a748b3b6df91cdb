//! In production, the server reaches its database only over TLS.

use muster_tests::forge::TOKEN;
use muster_tests::journey::Journey;

use crate::running::{Server, muster, run};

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

/// The system takes `127.1` for the test's own database. Muster takes it for the name of another host.
#[tokio::test]
async fn a_database_on_another_host_needs_tls_unless_its_url_says_otherwise() {
    let journey = Journey::new().await;
    let elsewhere = journey.world.url().replace("@127.0.0.1:", "@127.1:");
    assert_ne!(elsewhere, journey.world.url());
    let refused = run(muster(&["migrate", "--database", &elsewhere])).await;
    assert!(refused.code == Some(1) && refused.err.contains("the database cannot be reached for the migrations"), "{refused:?}");

    let plain = format!("{elsewhere}{}require_ssl=false", if elsewhere.contains('?') { '&' } else { '?' });
    let done = run(muster(&["migrate", "--database", &plain])).await;
    assert!(done.code == Some(0) && done.out.contains("up to date"), "{done:?}");
    let server = Server::start(&journey, &[("DATABASE_URL", &plain)]).await;
    assert_eq!(server.run(&["status"]).await.code, Some(0));
}
