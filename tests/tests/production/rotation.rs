//! A password is changed on the server while functions run, and they find the new one in the secret.

use muster_tests::logged::Lines;
use muster_tests::{World, admit, grant};
use shared::transactions::admit::AdmitOutcome;
use shared::{Store, StoreError};

use crate::secrets::Secrets;

/// A user of this test's database. The next test that needs the user creates it again.
pub async fn user(world: &World, password: &str) -> String {
    let database: String = world.scalar("SELECT DATABASE()", ()).await;
    let name = format!("{database}_rot");
    world.sql(&format!("DROP USER IF EXISTS '{name}'@'%'"), ()).await;
    world.sql(&format!("CREATE USER '{name}'@'%' IDENTIFIED BY '{password}'"), ()).await;
    world.sql(&format!("GRANT ALL ON {database}.* TO '{name}'@'%'"), ()).await;
    name
}

pub fn url_of(world: &World, user: &str, password: &str) -> String {
    let mut url: reqwest::Url = world.url().parse().expect("a lease has a URL");
    url.set_username(user).expect("a user fits into it");
    url.set_password(Some(password)).expect("a password fits into it");
    url.into()
}

fn is_refused(answer: &Result<impl Sized, StoreError>) -> bool {
    matches!(answer, Err(StoreError::Unreachable(mysql_async::Error::Server(server))) if server.code == 1045)
}

#[tokio::test]
async fn a_changed_password_is_read_once_from_the_secret() {
    let world = World::new().await;
    let user = user(&world, "first-1").await;
    let secrets = Secrets::default();
    let source = secrets.of_admit().await;
    let store: Store = world.store_with(|options| {
        options.url = url_of(&world, &user, "first-1");
        options.source = Some(source);
    });
    let before = store.run(&admit(grant("before", "db"))).await.expect("the first password is right");
    assert!(matches!(before, AdmitOutcome::Admitted(_)), "{before:?}");
    assert_eq!(secrets.asked(), 0, "nothing is asked while the password is right");

    world.sql(&format!("ALTER USER '{user}'@'%' IDENTIFIED BY 'second-2'"), ()).await;
    secrets.hold("muster/admit", &url_of(&world, &user, "second-2"));
    // Open connections stay open. After a restart of the server or a thaw of a sandbox, a new one is made.
    let connections = "SELECT processlist_id FROM performance_schema.threads WHERE processlist_user = ? AND processlist_id IS NOT NULL";
    for connection in world.rows::<u64>(connections, (&user,)).await {
        world.kill(connection).await;
    }
    for subject in ["after", "later"] {
        let after = store.run(&admit(grant(subject, "db"))).await.expect("the second password is found, and kept");
        assert!(matches!(after, AdmitOutcome::Admitted(_)), "{after:?}");
    }
    assert_eq!(secrets.asked(), 1);
}

#[tokio::test]
async fn a_secret_with_a_wrong_password_is_read_once() {
    let world = World::new().await;
    let user = user(&world, "first-1").await;
    let secrets = Secrets::default();
    let wrong = url_of(&world, &user, "wrong-3");
    secrets.hold("muster/admit", &wrong);
    let source = secrets.of_admit().await;
    let store = world.store_with(|options| {
        options.url = wrong;
        options.source = Some(source);
    });
    let (lines, _guard) = Lines::gathered();
    for _ in 0..3 {
        let answer = store.run(&admit(grant("nobody", "db"))).await;
        assert!(is_refused(&answer), "the error says that the password is wrong");
    }
    let log = lines.text();
    assert!(log.lines().any(|line| line.contains(r#""event":"fault""#) && line.contains("code: 1045")), "{log}");
    assert!(!log.contains("wrong-3"), "{log}");
    assert_eq!(secrets.asked(), 1);
}
