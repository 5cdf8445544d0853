//! A pass names a key even if no handler has constructed its `Keyed`.

use splitbrain::adapters::Keyed;
use splitbrain::report::Note;
use splitbrain::*;
use test_support::protocols::counter::{Counter, scenario};

/// Its nodes start as copies of this value.
#[data(Saved)]
struct Template(Keyed<u8>);

impl Protocol for Template {
    type State = Keyed<u8>;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Keyed<u8> {
        self.0.clone()
    }
    fn on_message(&self, _: &mut Keyed<u8>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, count: &mut Keyed<u8>, (): (), _: &mut Outbox<Self>) {
        **count += 1;
    }
}

#[test]
fn a_pass_names_the_key_of_a_cloned_template() {
    let caveats = |template| {
        let scenario = Scenario::new("template", Template(template), 1).client([(To::Any, ())]);
        scenario.explore().facts().caveats.clone()
    };
    assert_eq!(caveats(Keyed::new(0)), [Note::DebugKey]);
    let custom = caveats(Keyed::by(0, u8::to_string));
    assert!(
        matches!(&custom[..], [Note::StateKey(why)] if why.contains("Keyed::by")),
        "{custom:?}"
    );
}

#[test]
fn a_pass_does_not_name_the_key_of_another_check() {
    let template = Scenario::new("template", Template(Keyed::new(0)), 1).client([(To::Any, ())]);
    std::thread::scope(|scope| {
        scope.spawn(|| (0..20).for_each(|_| drop(template.explore())));
        for _ in 0..20 {
            assert_eq!(template.explore().facts().caveats, [Note::DebugKey]);
            assert!(!scenario(None).explore().facts().caveats.contains(&Note::DebugKey));
        }
    });
}

#[test]
fn a_pass_names_the_key_of_a_monitor() {
    let initial = Keyed::by(0_u8, |_| String::new());
    let counts = Invariant::<Counter>::history("counts", "", initial, |count, _| {
        **count += 1;
        Ok(())
    });
    let caveats = scenario(None).invariant(counts).explore().facts().caveats.clone();
    assert!(caveats.iter().any(|note| matches!(note, Note::StateKey(_))), "{caveats:?}");
}
