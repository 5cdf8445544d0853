//! How traces show packets of bytes.

use splitbrain::{NodeId, Nothing, Outbox, Protocol, Scenario, data};

#[data(Saved)]
enum Message {
    Packet(String, Vec<u8>),
    Put(String, Vec<u8>),
}

/// Sends one message, whose receiver panics.
#[data(Saved)]
struct Sender(Message);

impl Protocol for Sender {
    type State = ();
    type Message = Message;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) {
        out.broadcast(self.0.clone());
    }
    fn on_message(&self, (): &mut (), _: NodeId, _: Message, _: &mut Outbox<Self>) {
        panic!("out of bounds");
    }
}

fn trace(message: Message) -> String {
    Scenario::new("sender", Sender(message), 2).explore().diagram().unwrap().to_text()
}

#[test]
fn a_described_packet_takes_one_line() {
    for length in [3, 80, 200] {
        let trace = trace(Message::Packet("push".into(), vec![7; length]));
        assert!(trace.contains(r#"Packet("push")"#) && !trace.contains("7, "), "{trace}");
    }
}

#[test]
fn the_bytes_of_another_message_are_shown() {
    let trace = trace(Message::Put("key".into(), vec![7, 8]));
    assert!(trace.contains(r#"Put("key", [7, 8])"#), "{trace}");
}
