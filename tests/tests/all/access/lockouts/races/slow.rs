//! Races of `offboard`.

use super::*;

#[tokio::test]
async fn two_hundred_races_of_offboard_leave_no_access() {
    race(200).await;
}
