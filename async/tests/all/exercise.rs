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
        let has_funds = *balance >= coins;
        *balance -= if has_funds { coins } else { 0 };
        has_funds
    }
}

#[data(Copy, Saved)]
struct HoldsTheLock;

impl Withdraw for HoldsTheLock {
    async fn withdraw(account: &Mutex<u8>, watchman: &Watchman, coins: u8) -> bool {
        let mut balance = account.lock().await;
        watchman.agrees().await;
        let has_funds = *balance >= coins;
        *balance -= if has_funds { coins } else { 0 };
        has_funds
    }
}

#[test]
fn both_solutions_pass_and_the_starting_code_fails() {
    scenario(Yours).explore().assert_violates("has-it");
    scenario(ChecksAfterAwait).explore().assert_holds();
    scenario(HoldsTheLock).explore().assert_holds();
}
