//! No JSON null reaches `JSON_TABLE`, where MySQL 8.0.19 would turn it into a text.

use muster_tests::{World, statements};
use shared::tx::Trip;
use shared::{Decision, Guarded, StoreError, Tx, refuse};

const LIST: &str = r#"[{"a": null}, {"a": "null"}, null]"#;
/// `is_sent` shows on every server whether the member was removed.
const READ: &str = "SELECT j.a, j.is_sent \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (n FOR ORDINALITY, a VARCHAR(9) PATH '$.a', is_sent INT EXISTS PATH '$.a')) AS j ORDER BY j.n";
const WRITE: &str = "INSERT INTO forge_circuit (forge_key) \
    SELECT j.n FROM JSON_TABLE(?, '$[*]' COLUMNS (n FOR ORDINALITY, is_sent INT EXISTS PATH '$.a')) AS j WHERE j.is_sent = 1";

type Rows = Vec<(Option<String>, u8)>;

/// Sends the list in a packet, in a prepared read and in a prepared write.
struct EachWay;

impl Guarded for EachWay {
    const NAME: &'static str = "each_way";
    type Outcome = Vec<Rows>;

    async fn apply(&self, tx: &mut Tx<'_>) -> Result<Decision<Self::Outcome>, StoreError> {
        let mut trip = Trip::default();
        let rows = trip.read(READ, (LIST,));
        let in_packet = tx.look(trip).await?.take(rows)?;
        let prepared = tx.rows(READ, (LIST,)).await?;
        tx.write_exactly(1, WRITE, (LIST,)).await?;
        refuse(vec![in_packet, prepared])
    }
}

#[tokio::test]
async fn a_null_is_removed_on_each_way_to_the_server() {
    let world = World::empty().await;
    let wanted: Rows = vec![(None, 0), (Some("null".to_owned()), 1), (None, 0)];
    assert_eq!(world.store().rows::<(Option<String>, u8)>(READ, (LIST,)).await.expect("rows"), wanted);
    assert_eq!(world.run(&EachWay).await, [wanted.clone(), wanted]);
}

/// The store finds a list by the text before its placeholder, and removes only the members of its rows.
#[test]
fn every_json_table_reads_a_flat_list_from_a_parameter() {
    let mut lists = 0;
    for statement in statements::all() {
        let found = statement.sql.to_uppercase().matches("JSON_TABLE").count();
        assert_eq!(statement.sql.matches("JSON_TABLE(?, '$[*]' COLUMNS (").count(), found, "{}", statement.name);
        let mut paths = statement.sql.split(" PATH '$").skip(1).filter_map(|rest| rest.split('\'').next());
        assert!(
            paths.all(|path| path.trim_start_matches('.').chars().all(|one| one.is_alphanumeric() || one == '_')),
            "{}",
            statement.name
        );
        lists += found;
    }
    assert!(lists > 40, "the search finds only {lists} lists");
}
