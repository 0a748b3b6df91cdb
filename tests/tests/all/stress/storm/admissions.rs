//! Four callers admit each key at the same time, with one body or with two.

use std::collections::BTreeMap;

use muster_tests::{Admit, admit, grant, key};
use shared::Store;
use shared::transactions::admit::AdmitOutcome;

use super::tally::Tally;
use super::{PARTITIONS, all_at_once};

const CALLERS: usize = 4;

/// Each key is admitted once. Every other caller gets that admission, or the answer that the key was used for another body.
pub async fn of_the_same_keys(store: &Store, keys: usize, round: usize, tally: &mut Tally) {
    let name = |number: usize| format!("round-{round}-key-{number}");
    let transactions = (0..keys * CALLERS).map(|at| {
        let number = at % keys;
        let caller = at / keys;
        // Even keys have one body, odd ones two.
        let body = if number.is_multiple_of(2) { 0 } else { caller % 2 };
        let request = grant(&format!("{}-body-{body}", name(number)), PARTITIONS[number % PARTITIONS.len()]);
        Admit { key: key(&name(number)), ..admit(request) }
    });
    let mut admitted = BTreeMap::new();
    let mut others = Vec::new();
    for (transaction, outcome) in all_at_once(store, transactions.collect(), tally).await {
        match outcome {
            AdmitOutcome::Admitted(admission) => {
                let before = admitted.insert(transaction.key.to_string(), (admission.operation, transaction.request.subject.clone()));
                assert!(before.is_none(), "round {round}: {} was admitted twice", transaction.key);
            }
            other => others.push((transaction, other)),
        }
    }
    assert_eq!(admitted.len(), keys, "round {round}: a key without an admission");
    for (transaction, outcome) in others {
        let (operation, subject) = &admitted[&transaction.key.to_string()];
        let is_same = transaction.request.subject == *subject;
        match outcome {
            AdmitOutcome::Replayed(admission) => {
                assert!(is_same && admission.operation == *operation, "{}: {admission:?}", transaction.key)
            }
            AdmitOutcome::KeyReused { operation: named } => assert!(!is_same && named == *operation, "{}: {named}", transaction.key),
            other => panic!("round {round}: {} was answered {other:?}", transaction.key),
        }
    }
}
