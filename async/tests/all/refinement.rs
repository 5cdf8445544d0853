//! An async service refines a specification.

use splitbrain::{Enabled, Mapping, Observed, Scenario, Transitions, data};
use splitbrain_async::Async;

use crate::tickets::shop::{Event, Tickets, scenario};

/// One ticket is sold, once. The state is the number of sales.
#[data]
struct Sales;

impl Transitions for Sales {
    type State = u8;
    type Action = u8;

    fn first(&self) -> Vec<u8> {
        vec![0]
    }

    fn next(&self, sold: &u8, enabled: &mut Enabled<'_, Self>) {
        if *sold == 0 {
            enabled.add(0, |sold| *sold = 1);
        }
    }
}

fn sale(observed: &Observed<'_, Async<Tickets>>) -> Option<u8> {
    match observed {
        Observed::Event { event: Event::Sells(ticket), .. } => Some(*ticket),
        _ => None,
    }
}

/// Checks the shop in two ways: by its events, and by a mapping with a history variable.
fn refining(careful: bool) -> [Scenario<Async<Tickets>>; 2] {
    let count_sale = |sales: &mut u8, observed: &Observed<'_, Async<Tickets>>| {
        *sales += u8::from(sale(observed).is_some());
    };
    let count = Mapping::history(0, count_sale, |_, _, sales| *sales);
    [Mapping::events(sale, |_| true), count].map(|mapping| {
        let mut shop = scenario(Tickets { orders: 1, careful });
        shop.invariants.clear();
        shop.refines(Sales, mapping)
    })
}

#[test]
fn only_a_careful_shop_refines_the_specification() {
    for careful in refining(true) {
        careful.explore().assert_holds();
        careful.simulate(20, 1).assert_holds();
    }
    for careless in refining(false) {
        assert_eq!(careless.explore().assert_violates("refinement").length(), 5);
    }
}
