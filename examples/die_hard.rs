//! Measures 4 gallons with jugs of 3 and 5 gallons. Run it with `cargo run --example die_hard`.

use splitbrain::{Enabled, Scenario, Transitions, data};

#[data(Saved)]
pub struct DieHard;

#[data]
pub struct Jugs {
    small: u8,
    big: u8,
}

impl Transitions for DieHard {
    type State = Jugs;
    type Action = String;

    fn first(&self) -> Vec<Jugs> {
        vec![Jugs { small: 0, big: 0 }]
    }

    fn next(&self, jugs: &Jugs, enabled: &mut Enabled<'_, Self>) {
        let all = jugs.small + jugs.big;
        let (in_small, in_big) = (all.min(3), all.min(5));
        enabled.add("fill the small jug", |jugs| jugs.small = 3);
        enabled.add("fill the big jug", |jugs| jugs.big = 5);
        enabled.add("empty the small jug", |jugs| jugs.small = 0);
        enabled.add("empty the big jug", |jugs| jugs.big = 0);
        enabled.add("pour small into big", |it| *it = Jugs { small: all - in_big, big: in_big });
        enabled
            .add("pour big into small", |it| *it = Jugs { small: in_small, big: all - in_small });
    }
}

pub fn scenario() -> Scenario<DieHard> {
    Scenario::of("die-hard", DieHard)
        .always("unsolved", "No jug holds 4 gallons.", |_, jugs| jugs.big != 4)
}

pub fn main() {
    println!("{}", scenario().explore().render().expect("it can be done").to_text());
}
