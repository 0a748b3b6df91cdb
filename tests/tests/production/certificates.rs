//! A real server presents a certificate. Only a certificate with a trusted authority and the right name is accepted.
//!
//! There is only one test, because the certificate belongs to the server, not to the database.

use std::path::Path;

use adapters::config::AdmitConfig;
use local::migrations;
use muster_tests::World;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use shared::{Store, StoreError, Tls};

struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl Authority {
    fn new() -> Self {
        let mut params = CertificateParams::new(Vec::new()).expect("no names");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        Self { issuer: CertifiedIssuer::self_signed(params, key).expect("a certificate") }
    }

    fn pem(&self) -> Vec<u8> {
        self.issuer.pem().into_bytes()
    }

    /// Writes `NAME.pem` and `NAME.key` for a server of this host.
    fn issue(&self, folder: &Path, name: &str, host: &str) {
        let key = KeyPair::generate().expect("a key");
        let params = CertificateParams::new(vec![host.to_owned()]).expect("a host's name");
        let certificate = params.signed_by(&key, &self.issuer).expect("a certificate");
        std::fs::write(folder.join(format!("{name}.pem")), certificate.pem()).expect("written");
        std::fs::write(folder.join(format!("{name}.key")), key.serialize_pem()).expect("written");
    }
}

/// From now on, the server presents this certificate to every client.
async fn show(world: &World, certificate: &Path, key: &Path) {
    let path = |path: &Path| path.to_str().expect("a path in Unicode").to_owned();
    world.sql(&format!("SET GLOBAL ssl_cert = '{}'", path(certificate)), ()).await;
    world.sql(&format!("SET GLOBAL ssl_key = '{}'", path(key)), ()).await;
    // The server runs on this machine, so it can read the files.
    world.sql("ALTER INSTANCE RELOAD TLS", ()).await;
}

async fn cipher(store: &Store) -> Result<String, StoreError> {
    let row = store.first::<(String, String)>("SHOW SESSION STATUS LIKE 'Ssl_cipher'", ()).await?;
    Ok(row.expect("the server reports it").1)
}

fn why(answer: Result<String, StoreError>) -> String {
    match answer {
        Err(StoreError::Unreachable(error)) => format!("{error:?}"),
        other => panic!("the certificate must be refused: {other:?}"),
    }
}

#[tokio::test]
async fn a_server_needs_a_trusted_authority_and_the_right_name() {
    let world = World::new().await;
    let kept: Vec<String> = vec![
        world.scalar("SELECT COALESCE(@@GLOBAL.ssl_cert, '')", ()).await,
        world.scalar("SELECT COALESCE(@@GLOBAL.ssl_key, '')", ()).await,
    ];
    let url: reqwest::Url = world.url().parse().expect("a lease has a URL");
    let host = url.host_str().expect("a lease has a host").to_owned();
    let folder = tempfile::tempdir().expect("a folder");
    let ours = Authority::new();
    ours.issue(folder.path(), "right", &host);
    ours.issue(folder.path(), "elsewhere", "elsewhere.example.com");
    let file = |name: &str| folder.path().join(name);
    let with = |authorities: Vec<u8>| world.store_with(|options| options.tls = Tls::Always { authorities });
    let table = |name: &str| match name {
        "DATABASE_URL" => Some(world.url().to_owned()),
        "STAGE" => Some("prod".to_owned()),
        "DATABASE_CA" => Some("rds".to_owned()),
        _ => None,
    };
    let of_rds = AdmitConfig::from(&table).expect("a right environment").database.tls;

    show(&world, &file("right.pem"), &file("right.key")).await;
    let trusted = cipher(&with(ours.pem())).await;
    let stranger = cipher(&with(Authority::new().pem())).await;
    let public = cipher(&with(Vec::new())).await;
    // The whole bundle is read before the server's certificate is checked.
    let rds = cipher(&world.store_with(|options| options.tls = of_rds)).await;
    // Migrations connect in the same way, from their own machine.
    let encrypted = format!("{}{}require_ssl=true", world.url(), if world.url().contains('?') { '&' } else { '?' });
    let migrated = migrations::apply_trusting(&encrypted, &ours.pem()).await;
    let unmigrated = migrations::apply(&encrypted).await;
    show(&world, &file("elsewhere.pem"), &file("elsewhere.key")).await;
    let elsewhere = cipher(&with(ours.pem())).await;
    show(&world, Path::new(&kept[0]), Path::new(&kept[1])).await;

    assert_eq!(migrated.expect("our own authority is trusted"), Vec::<String>::new());
    let unmigrated = unmigrated.expect_err("no trusted authority signed its certificate").to_string();
    assert!(unmigrated.contains("DATABASE_CA") && unmigrated.contains("DatabaseCa"), "{unmigrated}");
    let cipher = trusted.expect("our own authority is trusted");
    assert!(cipher.starts_with("TLS_"), "the session is not encrypted by TLS 1.3: {cipher:?}");
    for refused in [stranger, public, rds] {
        let why = why(refused);
        assert!(why.contains("UnknownIssuer") || why.contains("BadSignature"), "{why}");
    }
    let why = why(elsewhere);
    assert!(why.contains("NotValidForName"), "{why}");
}
