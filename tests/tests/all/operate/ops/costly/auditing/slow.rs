//! The audit of each kind of corruption.

use super::*;

#[tokio::test]
async fn every_corruption_is_reported_and_pauses_its_partition() {
    let journey = eventful().await;
    let saved = journey.world.save().await;
    let mut said = Said::default();
    for (sql, invariant, id, stopped) in CORRUPTIONS {
        journey.world.restore(&saved).await;
        journey.world.sql(sql, ()).await;
        let id: String = journey.world.scalar(id, ()).await;
        let answer = order(&journey, "audit", json!({})).await;
        assert_eq!(answer["outcome"], "done", "{sql}: {answer}");
        let found = breach(&answer, invariant).unwrap_or_else(|| panic!("{sql}: {invariant} is not named: {answer}"));
        assert!(found["ids"].as_array().expect("ids").contains(&json!(id)), "{sql}: {id} is not named: {answer}");
        assert_eq!((found["sentence"].is_string(), &answer["paused"]), (true, &json!(stopped)), "{sql}");
        said.add(sql, invariant, found["sentence"].as_str().expect("a sentence"));
        let paused: Vec<(String,)> = journey
            .world
            .rows("SELECT partition_key FROM merge_partition WHERE pause_reason LIKE 'the audit found broken: %' ORDER BY 1", ())
            .await;
        assert_eq!(json!(paused.iter().map(|(key,)| key).collect::<Vec<_>>()), json!(stopped), "{sql}");
    }
    said.assert_is_written("Corruptions");
}
