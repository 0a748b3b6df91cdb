//! These tests take too long for `make test`.

use super::*;

#[tokio::test]
async fn every_schema_defect_is_reported() {
    let mut patient = Patient::new("schema").await;
    assert_eq!(wrong(&patient.checks(&[]).await), [], "a fresh schema is well");
    let is_mariadb = patient.is_mariadb().await;
    let sabotages = SABOTAGES.iter().chain((!is_mariadb).then_some(&UNENFORCED));
    let mut said = Said::default();
    for (breaks, mends, name, problem) in sabotages {
        patient.session.query_drop(*breaks).await.unwrap_or_else(|why| panic!("{breaks}: {why}"));
        let checks = patient.checks(&[]).await;
        let found = wrong(&checks);
        let text = found.iter().find(|(check, text)| check == name && text.contains(problem));
        let (_, text) = text.unwrap_or_else(|| panic!("{breaks}: {found:?}"));
        said.add(breaks, name, text);
        assert!(checks.iter().filter(|check| check.is_wrong()).all(|check| check.todo.is_some()), "{breaks}: nothing to do about it");
        patient.session.query_drop(*mends).await.unwrap_or_else(|why| panic!("{mends}: {why}"));
        assert_eq!(wrong(&patient.checks(&[]).await), [], "{mends} mends it");
    }
    patient.end().await;
    if !is_mariadb {
        said.assert_is_written("The schema");
    }
}

#[tokio::test]
async fn every_wrong_session_setting_is_reported() {
    let patient = Patient::new("session").await;
    let mut said = Said::default();
    for (assignment, name, problem) in SESSIONS {
        let checks = patient.checks(&[assignment]).await;
        let found = wrong(&checks);
        assert!(matches!(found[..], [(check, text)] if check == *name && text.contains(problem)), "{assignment}: {found:?}");
        said.add(&format!("SET {assignment}"), name, found[0].1);
    }
    if !patient.is_mariadb().await {
        said.assert_is_written("The session");
    } else {
        let checks = patient.checks(&[UNENFORCED_IN_SESSION]).await;
        let found = wrong(&checks);
        let is_expected = |(check, text): &(&str, &str)| *check == "schema.checks" && text.contains("is not enforced");
        assert!(!found.is_empty() && found.iter().all(is_expected), "{found:?}");
    }
    patient.end().await;
}
