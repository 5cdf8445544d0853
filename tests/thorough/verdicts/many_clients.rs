//! More clients than have ids are refused, and the largest number works.

use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::report::Missed;

use super::*;

/// Takes the requests of the clients from 250 on in their order, and panics at that of the client `refused`.
#[data(Saved)]
struct Gate {
    refused: u32,
    random_clients: Option<u8>,
}

impl Protocol for Gate {
    type State = u32;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u32;
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        250
    }

    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn accepts(&self, _: NodeId, next: &u32, client: &u32) -> bool {
        client == next
    }

    fn on_input(&self, next: &mut u32, client: u32, out: &mut Outbox<Self>) {
        assert!(client != self.refused, "the client is refused");
        *next += 1;
        out.emit(());
    }

    fn random_inputs(&self) -> Option<RandomInputs<u32>> {
        Some(RandomInputs::new(0..10_u32).clients(self.random_clients?))
    }
}

fn gate(clients: u32, refused: u32) -> Scenario<Gate> {
    let scenario = Scenario::new("gate", Gate { refused, random_clients: None }, 1);
    (0..clients).fold(scenario.goal(any_event()), |it, client| it.client([(at(0), client)]))
}

#[test]
#[should_panic(expected = "a scenario has at most 255 clients")]
fn one_client_too_many_is_refused_at_once() {
    gate(256, 0);
}

#[test]
fn the_clients_of_a_strategy_count_too() {
    let mut scenario = gate(250, 0);
    scenario.protocol.random_clients = Some(5);
    assert_eq!(scenario.validate(), Ok(()));
    scenario.protocol.random_clients = Some(6);
    assert!(scenario.validate().unwrap_err().to_string().contains("at most 255 clients"));
}

#[test]
fn the_last_of_255_clients_sends_in_every_engine() {
    let symmetric = Limits { symmetry_from: Some(0), ..Limits::default() };
    let searches = [
        ExploreOptions::new().reference(),
        ExploreOptions::new().coverage(),
        ExploreOptions::new().reduce(true),
        symmetric.into(),
    ];
    let results = |scenario: Scenario<Gate>| {
        let searched = searches.iter().map(|options| scenario.explore_using(options));
        let runs = SimulationOptions::new(20, 1).threads(1).shrink_tries(100);
        Vec::from_iter(searched.chain([scenario.simulate_using(&runs), check(&scenario)]))
    };

    // The gate accepts only the last five clients, which keeps the searches small.
    for checked in results(gate(255, 255)) {
        let missed = checked.facts().missed.iter().filter_map(|miss| match miss {
            Missed::Inputs { client, .. } => Some(client.0),
            _ => None,
        });
        assert_eq!(Vec::from_iter(missed), Vec::from_iter(0..250), "{checked}");
        assert!(!checked.to_string().contains("(`249`)"), "the list is cut short: {checked}");
    }
    for checked in results(gate(255, 254)) {
        let last = checked.assert_violates("no-panic").steps.last().unwrap();
        assert_eq!(last.act, Act::Input { client: ClientId(254), input: 254 });
        assert!(checked.diagram().unwrap().to_text().contains("c254"));
    }
}
