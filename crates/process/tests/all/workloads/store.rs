//! A TCP server that stores lists of numbers. A connection carries one request, as a line of JSON.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use splitbrain::data;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

#[data(Copy, Saved)]
pub enum Request {
    Push(u32, u64),
    List(u32),
    Pop(u32),
}

type Lists = BTreeMap<u32, Vec<u64>>;

pub fn serve() {
    // A kill may have left a rename unsynced.
    File::open("/tmp").unwrap().sync_all().unwrap();
    let lists = fs::read("/tmp/lists").map(|json| serde_json::from_slice(&json).unwrap());
    let lists = Arc::new(Mutex::new(lists.unwrap_or_default()));
    for stream in TcpListener::bind("0.0.0.0:7000").unwrap().incoming().flatten() {
        let lists = Arc::clone(&lists);
        std::thread::spawn(move || answer(stream, &lists));
    }
}

fn answer(mut stream: TcpStream, lists: &Mutex<Lists>) -> io::Result<()> {
    let mut line = String::new();
    BufReader::new(&stream).read_line(&mut line)?;
    let request = serde_json::from_str(&line)?;
    let (Request::Push(key, _) | Request::List(key) | Request::Pop(key)) = request;
    let mut lists = lists.lock().unwrap();
    let list = lists.entry(key).or_default();
    let before = list.clone();
    match request {
        Request::Push(_, value) => list.push(value),
        Request::Pop(_) if !list.is_empty() => {
            list.remove(0);
        }
        _ => {}
    }
    if *list != before {
        save(&lists).unwrap();
    }
    stream.write_all(&serde_json::to_vec(&before)?)
}

fn save(lists: &Lists) -> io::Result<()> {
    let mut file = File::create("/tmp/next")?;
    file.write_all(&serde_json::to_vec(lists)?)?;
    file.sync_all()?;
    fs::rename("/tmp/next", "/tmp/lists")?;
    File::open("/tmp")?.sync_all()
}

/// Returns the list as it was before the request.
pub fn blocking_call(mut stream: TcpStream, request: Request) -> io::Result<Vec<u64>> {
    stream.write_all((serde_json::to_string(&request)? + "\n").as_bytes())?;
    Ok(serde_json::from_reader(BufReader::new(stream))?)
}

pub async fn call(mut stream: tokio::net::TcpStream, request: Request) -> io::Result<Vec<u64>> {
    stream.write_all((serde_json::to_string(&request)? + "\n").as_bytes()).await?;
    let mut reply = Vec::new();
    stream.read_to_end(&mut reply).await?;
    Ok(serde_json::from_slice(&reply)?)
}
