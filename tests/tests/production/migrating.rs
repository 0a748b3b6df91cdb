//! `migrate` prepares an empty server for the functions, with the data in their secrets.

use adapters::config::MigrateConfig;
use migrate::Migrator;
use muster_tests::{World, admit, grant};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, OptsBuilder};
use serde_json::{Value, json};
use shared::Store;
use shared::transactions::admit::AdmitOutcome;

use crate::secrets::Secrets;

const FUNCTIONS: [&str; 5] = ["admit", "claim-round", "settle", "sweep", "ops"];

/// A database next to the leased one, the users of its functions, and the secrets that name them.
pub struct Deployment {
    pub world: World,
    pub database: String,
    pub secrets: Secrets,
    pub migrator: Migrator,
}

impl Deployment {
    pub async fn new() -> Self {
        let world = World::new().await;
        let database = world.scalar::<String>("SELECT DATABASE()", ()).await.replace("muster_test", "muster_new");
        world.sql(&format!("DROP DATABASE IF EXISTS {database}"), ()).await;
        let secrets = Secrets::default();
        let table = |name: &str| match name {
            "STAGE" => Some("prod".to_owned()),
            "SECRET_NAME" => Some("muster".to_owned()),
            _ => None,
        };
        let config = MigrateConfig::from(&table).expect("a right environment");
        let migrator = Migrator::with_aws(config, secrets.aws().await);
        let deployment = Self { world, database, secrets, migrator };
        deployment.secrets.hold("muster/migrate", &deployment.url(None));
        for function in FUNCTIONS {
            deployment.world.sql(&format!("DROP USER IF EXISTS '{}'@'%'", deployment.user(function)), ()).await;
            deployment.give(function, "it's 1 \\ first");
        }
        deployment
    }

    pub fn user(&self, function: &str) -> String {
        format!("{}_{}", self.database.trim_start_matches("muster_"), function.replace('-', "_"))
    }

    fn give(&self, function: &str, password: &str) {
        self.secrets.hold(&format!("muster/{function}"), &self.url(Some((&self.user(function), password))));
    }

    /// The URL of the administrator, or of a user with a password. The test server presents a self-signed certificate.
    pub fn url(&self, user: Option<(&str, &str)>) -> String {
        let mut url: reqwest::Url = self.world.url().parse().expect("a lease has a URL");
        url.set_path(&self.database);
        url.set_query(Some("require_ssl=true&verify_ca=false&verify_identity=false"));
        if let Some((user, password)) = user {
            url.set_username(user).expect("a user fits into it");
            url.set_password(Some(password)).expect("a password fits into it");
        }
        url.into()
    }

    async fn migrate(&self) -> Result<Value, String> {
        migrate::handle(&self.migrator, json!({})).await.map_err(|why| why.to_string())
    }

    /// Whether a function's user can sign in with this password, and only over TLS.
    async fn signs_in(&self, function: &str, password: &str) -> bool {
        let url = self.url(Some((&self.user(function), password)));
        let encrypted = migrations::encrypted(&url, &[]).expect("an address");
        let plain = OptsBuilder::from_opts(encrypted.clone()).ssl_opts(None);
        assert!(Conn::new(plain).await.is_err(), "a connection in the clear is refused");
        match Conn::new(encrypted).await {
            Ok(mut session) => {
                session.query_drop("SELECT 1 FROM operation LIMIT 1").await.expect("it may read");
                assert!(session.query_drop("DROP TABLE operation").await.is_err(), "it may not change the schema");
                session.disconnect().await.expect("disconnected");
                true
            }
            Err(_) => false,
        }
    }
}

#[tokio::test]
async fn a_migration_creates_schema_and_users_once() {
    let deployment = Deployment::new().await;
    let first = deployment.migrate().await.expect("all secrets are there");
    assert_eq!(first["applied"].as_array().map(Vec::len), Some(migrations::versions().len()), "{first}");
    assert_eq!(first["users"].as_array().map(Vec::len), Some(FUNCTIONS.len()), "{first}");
    let store: Store = deployment.world.store_with(|options| {
        options.url = deployment.url(Some((&deployment.user("admit"), "it's 1 \\ first")));
        options.tls = shared::Tls::Always { authorities: Vec::new() };
    });
    let answer = store.run(&admit(grant("ana", "db"))).await.expect("the user of admit may do its work");
    assert!(matches!(answer, AdmitOutcome::PartitionNotConfigured), "{answer:?}");

    deployment.give("ops", "second-2");
    let again = deployment.migrate().await.expect("it may be repeated");
    assert_eq!((&again["outcome"], &again["applied"]), (&json!("done"), &json!([])));
    assert!(deployment.signs_in("ops", "second-2").await && !deployment.signs_in("ops", "it's 1 \\ first").await);
    let of_script = migrate::handle(&deployment.migrator, json!({ "fence": true })).await.expect("the manual of 0.7.0 shows this event");
    assert_eq!(of_script, again);
    deployment.world.sql(&format!("DROP DATABASE {}", deployment.database), ()).await;
}

#[tokio::test]
async fn wrong_secrets_are_reported_before_any_change() {
    let deployment = Deployment::new().await;
    let event = migrate::handle(&deployment.migrator, json!({"version": 3})).await.expect_err("it takes no orders").to_string();
    assert!(event.contains("accepts only the event {}"), "{event}");
    deployment.secrets.hold("muster/ops", &deployment.url(None).replace("muster_new", "elsewhere"));
    let why = deployment.migrate().await.expect_err("another database");
    assert!(why.contains("muster/ops") && why.contains("different databases"), "{why}");
    deployment.give("ops", "first-1");
    deployment.secrets.hold("muster/sweep", "hunter2");
    let why = deployment.migrate().await.expect_err("no URL");
    assert!(why.contains("muster/sweep") && !why.contains("hunter2"), "{why}");
    let databases: u64 =
        deployment.world.scalar("SELECT COUNT(*) FROM information_schema.schemata WHERE schema_name = ?", (&deployment.database,)).await;
    assert_eq!(databases, 0, "nothing was made");
}
