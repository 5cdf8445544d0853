//! The exercise has solutions, and its starting code is not one.

#[path = "../../examples/withdraw.rs"]
#[expect(dead_code, reason = "only the example calls its `main`")]
mod withdraw;

use splitbrain::data;
use splitbrain_async::tokio::sync::Mutex;
use withdraw::{Watchman, Withdraw, Yours, scenario};

#[data(Copy, Saved)]
struct ChecksAfterAwait;

impl Withdraw for ChecksAfterAwait {
    async fn withdraw(account: &Mutex<u8>, watchman: &Watchman, coins: u8) -> bool {
        watchman.agrees().await;
        let mut balance = account.lock().await;
        let is_covered = *balance >= coins;
        *balance -= if is_covered { coins } else { 0 };
        is_covered
    }
}

#[data(Copy, Saved)]
struct HoldsTheLock;

impl Withdraw for HoldsTheLock {
    async fn withdraw(account: &Mutex<u8>, watchman: &Watchman, coins: u8) -> bool {
        let mut balance = account.lock().await;
        watchman.agrees().await;
        let is_covered = *balance >= coins;
        *balance -= if is_covered { coins } else { 0 };
        is_covered
    }
}

#[test]
fn the_exercise_can_be_solved_in_two_ways_and_is_not_solved_yet() {
    scenario(Yours).explore().assert_violates("has-it");
    scenario(ChecksAfterAwait).explore().assert_holds();
    scenario(HoldsTheLock).explore().assert_holds();
}
