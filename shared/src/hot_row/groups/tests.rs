use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

use super::*;

const FAILING: i64 = -1;
const PANICKING: i64 = -2;

/// A row. The test grants its lock and its commit.
struct Row {
    entered: Semaphore,
    lock: Semaphore,
    drawn: Semaphore,
    commit: Semaphore,
    /// The work fails before it draws its group.
    is_broken: bool,
    groups: Mutex<Vec<Vec<i64>>>,
}

struct OnRow(Arc<Row>);

impl Work for OnRow {
    type Operation = i64;
    type Verdict = i64;
    type Error = &'static str;

    async fn apply(&self, group: &Drawn<Self>) -> Result<Vec<i64>, &'static str> {
        let row = &self.0;
        row.entered.add_permits(1);
        pass(&row.lock).await;
        if row.is_broken {
            return Err("no connection");
        }
        let operations = group.operations().to_vec();
        row.drawn.add_permits(1);
        pass(&row.commit).await;
        assert_eq!(group.operations(), operations, "a second look adds no operation");
        assert!(!operations.contains(&PANICKING), "as the test wants it");
        if operations.contains(&FAILING) {
            return Err("refused");
        }
        locked(&row.groups).push(operations.clone());
        Ok(operations.iter().map(|operation| operation * 10).collect())
    }
}

async fn pass(gate: &Semaphore) {
    if let Ok(permit) = gate.acquire().await {
        permit.forget();
    }
}

fn new_row() -> Row {
    let closed = || Semaphore::new(0);
    Row { entered: closed(), lock: closed(), drawn: closed(), commit: closed(), is_broken: false, groups: Mutex::default() }
}

fn row() -> Arc<Row> {
    Arc::new(new_row())
}

fn broken_row() -> Arc<Row> {
    Arc::new(Row { is_broken: true, ..new_row() })
}

fn groups(row: &Arc<Row>, group_max: usize, waiting_max: usize) -> Groups<OnRow> {
    Groups::new(OnRow(Arc::clone(row)), Limits { group_max, waiting_max })
}

fn later() -> Instant {
    Instant::now() + Duration::from_secs(600)
}

type Submitted = JoinHandle<Answer<OnRow>>;

/// Submits the operation, and returns when it waits.
async fn submitted(groups: &Groups<OnRow>, operation: i64) -> Submitted {
    let next = locked(&groups.inner.waiting).next;
    let its_groups = groups.clone();
    let handle = tokio::spawn(async move { its_groups.submit(operation, later()).await });
    while locked(&groups.inner.waiting).next == next {
        tokio::task::yield_now().await;
    }
    handle
}

async fn verdict(handle: Submitted) -> Result<i64, String> {
    match handle.await {
        Ok(answer) => answer.map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    }
}

#[tokio::test]
async fn operations_that_come_before_the_lock_join_the_group() {
    let row = row();
    let groups = groups(&row, 10, 10);
    let mut all = vec![submitted(&groups, 1).await];
    pass(&row.entered).await;
    all.push(submitted(&groups, 2).await);
    all.push(submitted(&groups, 3).await);
    row.lock.add_permits(1);
    pass(&row.drawn).await;
    all.push(submitted(&groups, 4).await);
    row.commit.add_permits(2);
    row.lock.add_permits(1);
    for (handle, expected) in all.into_iter().zip([10, 20, 30, 40]) {
        assert_eq!(verdict(handle).await, Ok(expected));
    }
    assert_eq!(*locked(&row.groups), [vec![1, 2, 3], vec![4]]);
}

#[tokio::test]
async fn a_full_group_leaves_the_rest_in_order() {
    let row = row();
    let groups = groups(&row, 2, 5);
    let mut all = Vec::new();
    for operation in 1..=5 {
        all.push(submitted(&groups, operation).await);
    }
    assert!(matches!(groups.submit(6, later()).await, Err(Unanswered::Full)));
    row.lock.add_permits(3);
    row.commit.add_permits(3);
    for handle in all {
        assert!(verdict(handle).await.is_ok());
    }
    assert_eq!(*locked(&row.groups), [vec![1, 2], vec![3, 4], vec![5]]);
}

#[tokio::test]
async fn a_cancelled_operation_is_applied_only_if_its_group_started() {
    let row = row();
    let groups = groups(&row, 10, 10);
    let first = submitted(&groups, 1).await;
    let dropped = submitted(&groups, 2).await;
    let third = submitted(&groups, 3).await;
    dropped.abort();
    assert!(verdict(dropped).await.is_err());
    row.lock.add_permits(1);
    pass(&row.drawn).await;
    first.abort();
    assert!(verdict(first).await.is_err());
    row.commit.add_permits(1);
    assert_eq!(verdict(third).await, Ok(30));
    assert_eq!(*locked(&row.groups), [vec![1, 3]]);
}

#[tokio::test]
async fn after_a_deadline_the_result_is_unknown_only_within_a_group() {
    let row = row();
    let groups = groups(&row, 10, 10);
    assert!(matches!(groups.submit(1, Instant::now()).await, Err(Unanswered::TooLate)));
    row.lock.add_permits(1);
    pass(&row.drawn).await;
    row.commit.add_permits(1);
    groups.rest().await;
    assert_eq!(*locked(&row.groups), [Vec::<i64>::new()], "it is not taken after all");

    let Ok((ticket, answer)) = groups.enlist(2) else { panic!("there is room") };
    row.lock.add_permits(1);
    pass(&row.drawn).await;
    assert!(matches!(ticket.wait(answer, Instant::now()).await, Err(Unanswered::Unknown)));
    row.commit.add_permits(1);
    groups.rest().await;
    assert_eq!(*locked(&row.groups), [vec![], vec![2]]);
}

#[tokio::test]
async fn a_panic_or_failure_affects_only_its_own_group() {
    let row = row();
    let groups = groups(&row, 2, 10);
    let mut all = Vec::new();
    for operation in [1, PANICKING, FAILING, 4, 5] {
        all.push(submitted(&groups, operation).await);
    }
    row.lock.add_permits(3);
    row.commit.add_permits(3);
    let mut answers = Vec::new();
    for handle in all {
        answers.push(handle.await);
    }
    assert!(matches!(
        answers[..],
        [
            Ok(Err(Unanswered::Unknown)),
            Ok(Err(Unanswered::Unknown)),
            Ok(Err(Unanswered::Failed(_))),
            Ok(Err(Unanswered::Failed(_))),
            Ok(Ok(50))
        ]
    ));
    groups.rest().await;
    assert_eq!(*locked(&row.groups), [vec![5]]);
}

#[tokio::test]
async fn a_failure_before_the_group_starts_reaches_all_callers() {
    let row = broken_row();
    let groups = groups(&row, 10, 10);
    let first = submitted(&groups, 1).await;
    let second = submitted(&groups, 2).await;
    row.lock.add_permits(1);
    assert!(matches!(first.await, Ok(Err(Unanswered::Failed(error))) if *error == "no connection"));
    assert!(matches!(second.await, Ok(Err(Unanswered::Failed(_)))));
    groups.rest().await;
    assert!(locked(&groups.inner.waiting).members.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn thousands_of_operations_each_get_their_own_result() {
    const OPERATIONS: i64 = 4_000;
    let row = row();
    row.lock.add_permits(100_000);
    row.commit.add_permits(100_000);
    let groups = groups(&row, 16, 10_000);
    let all: Vec<(i64, Submitted)> = (0..OPERATIONS)
        .map(|operation| {
            let groups = groups.clone();
            let deadline = if operation % 3 == 0 { Instant::now() } else { later() };
            let handle = tokio::spawn(async move { groups.submit(operation, deadline).await });
            if operation % 7 == 0 {
                handle.abort();
            }
            (operation, handle)
        })
        .collect();
    let mut applied = Vec::new();
    let mut refused = Vec::new();
    for (operation, handle) in all {
        match handle.await {
            Ok(Ok(verdict)) => {
                assert_eq!(verdict, operation * 10);
                applied.push(operation);
            }
            Ok(Err(Unanswered::TooLate)) => refused.push(operation),
            Ok(Err(Unanswered::Unknown)) | Err(_) => {}
            Ok(Err(error)) => panic!("{operation}: {error}"),
        }
    }
    groups.rest().await;
    let mut taken = locked(&row.groups).concat();
    let count = taken.len();
    taken.sort_unstable();
    taken.dedup();
    assert_eq!(taken.len(), count, "none is taken twice");
    assert!(applied.iter().all(|operation| taken.binary_search(operation).is_ok()));
    assert!(refused.iter().all(|operation| taken.binary_search(operation).is_err()));
    assert!(applied.len() as i64 >= OPERATIONS / 3, "those with time were answered");
}

#[tokio::test]
async fn a_caller_that_sends_again_at_once_joins_the_next_group() {
    let row = row();
    row.lock.close();
    let groups = groups(&row, 10, 10);
    let its_groups = groups.clone();
    let twice = tokio::spawn(async move { (its_groups.submit(1, later()).await.ok(), its_groups.submit(3, later()).await.ok()) });
    pass(&row.drawn).await;
    let _waiting = submitted(&groups, 2).await;
    row.commit.close();
    assert_eq!(twice.await.expect("no panic"), (Some(10), Some(30)));
    assert_eq!(*locked(&row.groups), [vec![1], vec![2, 3]]);
}
