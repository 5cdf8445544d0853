//! An exercise for lesson 8: two cash machines, one account, and an `.await`.
//!
//! The bank must never pay out more than the balance. Before it pays, it asks a watchman on another
//! node, which takes time. As written, `withdraw` can pay too much. Fix it, and check your answer
//! with `cargo run -p splitbrain-async --example withdraw`.

use std::marker::PhantomData;
use std::sync::Arc;

use splitbrain::engine::Data;
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Observed, Scenario, To, data, violated,
};
use splitbrain_async::tokio::{self, sync::Mutex, sync::mpsc};
use splitbrain_async::{Async, Net, Service};

/// Your answer.
#[data(Copy, Saved)]
pub struct Yours;

impl Withdraw for Yours {
    /// Takes `coins` from the account, or returns `false` if there are too few. It must await
    /// `watchman.agrees()` before it takes them.
    async fn withdraw(account: &Mutex<u8>, watchman: &Watchman, coins: u8) -> bool {
        let balance = *account.lock().await;
        if balance < coins {
            return false;
        }
        watchman.agrees().await;
        *account.lock().await = balance - coins;
        true
    }
}

fn main() {
    scenario(Yours).explore().assert_holds();
    println!("✓ the bank pays out what it has, and no more");
}

// ---- The rest is given. ----

/// How coins are taken from an account.
pub trait Withdraw: Data {
    fn withdraw(
        account: &Mutex<u8>,
        watchman: &Watchman,
        coins: u8,
    ) -> impl Future<Output = bool> + Send;
}

const WATCHMAN: NodeId = NodeId(1);
const BALANCE: u8 = 5;

/// Approves each payment, on another node.
pub struct Watchman {
    request: Box<dyn Fn() + Send + Sync>,
    answers: Mutex<mpsc::UnboundedReceiver<()>>,
}

impl Watchman {
    pub async fn agrees(&self) {
        (self.request)();
        self.answers.lock().await.recv().await;
    }
}

#[data(Copy, Saved)]
pub struct Bank<W>(PhantomData<W>);

impl<W: Withdraw> Service for Bank<W> {
    type Message = ();
    /// The number of coins that a customer asks for.
    type Input = u8;
    /// The number of coins that are paid out.
    type Event = u8;
    type Memory = ();

    async fn run(self, net: Net<Self>, (): ()) {
        if net.me() == WATCHMAN {
            loop {
                let (bank, ()) = net.recv().await;
                net.send(bank, ());
            }
        }
        let account = Arc::new(Mutex::new(BALANCE));
        let (approvals, answers) = mpsc::unbounded_channel();
        let request_net = net.clone();
        let request = Box::new(move || request_net.send(WATCHMAN, ()));
        let watchman = Arc::new(Watchman { request, answers: Mutex::new(answers) });
        loop {
            tokio::select! {
                (_, ()) = net.recv() => {
                    let _ = approvals.send(());
                }
                coins = net.input() => {
                    let (net, account, watchman) = (net.clone(), account.clone(), watchman.clone());
                    tokio::spawn(async move {
                        if W::withdraw(&account, &watchman, coins).await {
                            net.emit(coins);
                        }
                    });
                }
            }
        }
    }
}

/// Two customers want four coins each; there are five.
pub fn scenario<W: Withdraw>(_: W) -> Scenario<Async<Bank<W>>> {
    let bank = To::Node(NodeId(0));
    Async::scenario("withdraw", Bank(PhantomData::<W>), 2)
        .names(&["bank", "watchman"])
        .client([(bank, 4)])
        .client([(bank, 4)])
        .invariant(Invariant::history(
            "has-it",
            "The bank pays out what it has.",
            0,
            within_balance,
        ))
        .goal(Goal::event("pays", "A customer is paid.", |_| true))
}

fn within_balance<W: Withdraw>(
    paid: &mut u8,
    seen: &Observed<'_, Async<Bank<W>>>,
) -> InvariantResult {
    if let Observed::Event { event: coins, .. } = seen {
        *paid += *coins;
    }
    match *paid > BALANCE {
        true => violated(format!("{paid} coins are paid out of {BALANCE}")),
        false => Ok(()),
    }
}
