//! Commands on a server that counts matched rows.

use super::*;

#[tokio::test]
async fn commands_work_on_a_server_that_counts_matched_rows() {
    // ProxySQL sets this flag by itself. Each guarded write raises `version`, so it changes every row that it matches.
    for &command in Command::ALL {
        let prepared = Prepared::new(command).await;
        prepared.restore().await;
        let (store, proxy) = prepared.state.world.store_harmed(Moment::Handshake, Harm::FoundRows, 1, |_| {}).await;
        for turn in ["done", "given twice"] {
            command.run(store.clone(), &prepared.state, RUNNER).await.unwrap_or_else(|error| panic!("{command:?} {turn}: {error}"));
            prepared.assert_done_once(&format!("{command:?} {turn} where matched rows are counted")).await;
        }
        assert_eq!(proxy.left(), 0, "{command:?}: the flag was not set");
    }
}
