//! Runs the checked Raft model in three processes. They elect a leader and commit a command. The
//! leader is then killed, and its successor still has the command.
//!
//! `cargo run -p splitbrain-drive --example three_processes`

use std::error::Error;
use std::io::{BufRead, BufReader, Write, stdin};
use std::net::{SocketAddr, TcpListener};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::Duration;

use splitbrain::{ClientId, NodeId};
use splitbrain_drive::Driver;
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::raft::{Event, Input, Raft};

type Outcome<T> = Result<T, Box<dyn Error>>;

fn main() -> Outcome<()> {
    match std::env::args().collect::<Vec<_>>().as_slice() {
        [_, node, dir] => serve(node.parse()?, dir),
        _ => run(),
    }
}

/// Runs one server. It prints its address, reads all addresses, and then reads one command per
/// line.
fn serve(me: NodeId, dir: &str) -> Outcome<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    println!("{}", listener.local_addr()?);
    let mut lines = stdin().lines();
    let nodes = lines.next().ok_or("nobody says where the others are")??;
    let nodes: Vec<SocketAddr> = serde_json::from_str(&nodes)?;

    let server = Driver::new(Raft::new(Total(0)), me, listener, &nodes)?
        .file(format!("{dir}/{me}.json"))?
        .start(|event| match event {
            Event::Elected { term } => println!("leads term {term}"),
            Event::Replied { serial, output, .. } => println!("{} {output}", serial.0),
            _ => {}
        })?;
    for line in lines {
        // A server that is not the leader ignores the command, and the client retries.
        server.input(Input::Command(serde_json::from_str(&line?)?));
    }
    Ok(server.stop()?)
}

/// The running servers and their output.
struct Cluster {
    servers: Vec<(NodeId, Child, ChildStdin)>,
    output: Receiver<(NodeId, String)>,
}

fn run() -> Outcome<()> {
    let dir = tempfile::tempdir()?;
    let mut cluster = Cluster::start(&dir.path().display().to_string())?;

    let (leader, total) = cluster.submit(0, 5)?;
    println!("{leader} answers: 0 + 5 = {total}");

    let index = cluster.servers.iter().position(|(node, ..)| *node == leader).expect("it answered");
    let (_, mut process, _) = cluster.servers.remove(index);
    process.kill()?;
    process.wait()?;
    println!("{leader} is killed");

    let (other, total) = cluster.submit(1, 1)?;
    println!("{other} answers: 5 + 1 = {total}");
    assert!(other != leader && total == 6, "the command that was committed is still there");

    for (_, mut process, commands) in cluster.servers {
        // A server exits when its stdin closes.
        drop(commands);
        process.wait()?;
    }
    Ok(())
}

impl Cluster {
    fn start(dir: &str) -> Outcome<Cluster> {
        let (sender, output) = channel();
        let (mut servers, mut nodes) = (Vec::new(), Vec::<SocketAddr>::new());
        for node in (0..3).map(NodeId) {
            let mut process = Command::new(std::env::current_exe()?)
                .args([&node.to_string(), dir])
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .spawn()?;
            let commands = process.stdin.take().expect("a pipe");
            let mut lines = BufReader::new(process.stdout.take().expect("a pipe")).lines();
            nodes.push(lines.next().ok_or("a server did not start")??.parse()?);
            let sender: Sender<_> = sender.clone();
            thread::spawn(move || {
                lines.map_while(Result::ok).try_for_each(|line| sender.send((node, line)))
            });
            servers.push((node, process, commands));
        }
        for (_, _, commands) in &mut servers {
            writeln!(commands, "{}", serde_json::to_string(&nodes)?)?;
        }
        Ok(Cluster { servers, output })
    }

    /// Sends an `Add` to all servers until one replies, and returns that server and the total. Raft
    /// deduplicates the retries by serial number.
    fn submit(&mut self, serial: u32, add: u32) -> Outcome<(NodeId, u32)> {
        let (client, command) = (ClientId(0), Add { add });
        let request = serde_json::to_string(&Request { client, serial: Serial(serial), command })?;
        for _ in 0..120 {
            for (_, _, commands) in &mut self.servers {
                writeln!(commands, "{request}")?;
            }
            loop {
                match self.output.recv_timeout(Duration::from_millis(500)) {
                    Ok((node, line)) => match line.split_once(' ') {
                        Some((number, total)) if number == serial.to_string() => {
                            return Ok((node, total.parse()?));
                        }
                        Some(("leads", _)) => println!("{node} {line}"),
                        // A duplicate reply.
                        _ => {}
                    },
                    Err(RecvTimeoutError::Timeout) => break,
                    Err(RecvTimeoutError::Disconnected) => return Err("all servers ended".into()),
                }
            }
        }
        Err("nobody answered for a minute".into())
    }
}
