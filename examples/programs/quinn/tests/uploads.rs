//! An upload service on quinn. Its dual-stack sockets use segmentation offload, ECN and `recvmmsg`,
//! and the client connects over IPv4 and IPv6 in turn.

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use quinn::rustls::RootCertStore;
use quinn::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use quinn::{ClientConfig, Endpoint, Incoming, ServerConfig};
use rcgen::{CertificateParams, KeyPair};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Goal, Invariant, NodeId, Nothing, Observed, Scenario, Units, data, violated};
use splitbrain_process::{Host, Output, Process, Program};
use tokio::time::{sleep, timeout};

const ADDRESSES: [&str; 2] = ["192.0.2.1:443", "[2001:db8::1]:443"];
/// An upload takes several datagrams.
const UPLOAD_SIZE: usize = 4000;
const TIMEOUT: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(500);

type Result<T = ()> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

#[data(Copy, Saved)]
struct Uploads {
    /// Whether the server asks for chunks in order. It appends them as they come either way.
    reads_in_order: bool,
}

#[data(Saved)]
enum Event {
    Stored { is_intact: bool },
    Confirmed { over_ipv6: bool },
}

fn contents() -> Vec<u8> {
    (0..).flat_map(u16::to_be_bytes).take(UPLOAD_SIZE).collect()
}

/// Returns the server's certificate and key. An Ed25519 signature is not random, so all nodes
/// compute the same ones.
fn identity() -> Result<(CertificateDer<'static>, PrivateKeyDer<'static>)> {
    const PKCS8_HEADER: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
    const SEED: [u8; 32] = [1; 32];
    let key = PrivateKeyDer::Pkcs8([PKCS8_HEADER, &SEED].concat().into());
    let certificate =
        CertificateParams::new(["server".into()])?.self_signed(&KeyPair::try_from(&key)?)?;
    Ok((certificate.into(), key))
}

impl Uploads {
    async fn serve(self, host: Host<Self>) -> Result {
        let (certificate, key) = identity()?;
        let config = ServerConfig::with_single_cert(vec![certificate], key)?;
        let endpoint = Endpoint::server(config, "[::]:443".parse()?)?;
        while let Some(incoming) = endpoint.accept().await {
            tokio::spawn(self.store(incoming, host.clone()));
        }
        Ok(())
    }

    async fn store(self, incoming: Incoming, host: Host<Self>) -> Result {
        let connection = incoming.await?;
        loop {
            let (mut reply, mut upload) = connection.accept_bi().await?;
            let mut stored = Vec::new();
            while let Some(chunk) = upload.read_chunk(UPLOAD_SIZE, self.reads_in_order).await? {
                stored.extend(chunk.bytes);
            }
            host.emit(Event::Stored { is_intact: stored == contents() });
            reply.finish()?;
        }
    }
}

async fn upload(endpoint: &Endpoint, server: SocketAddr) -> Result {
    let connection = endpoint.connect(server, "server")?.await?;
    let (mut upload, mut reply) = connection.open_bi().await?;
    upload.write_all(&contents()).await?;
    upload.finish()?;
    reply.read_to_end(0).await?;
    Ok(())
}

async fn run_client(host: Host<Uploads>) -> Result {
    let mut roots = RootCertStore::empty();
    roots.add(identity()?.0)?;
    let mut endpoint = Endpoint::client("[::]:0".parse()?)?;
    endpoint.set_default_client_config(ClientConfig::with_root_certificates(roots.into())?);
    for address in ADDRESSES.iter().cycle() {
        let server = address.parse()?;
        if let Ok(Ok(())) = timeout(TIMEOUT, upload(&endpoint, server)).await {
            host.emit(Event::Confirmed { over_ipv6: server.is_ipv6() });
        }
        sleep(PAUSE).await;
    }
    Ok(())
}

impl Program for Uploads {
    type Input = Nothing;
    type Event = Event;

    #[tokio::main]
    async fn run(self, host: Host<Self>) {
        let result =
            if host.name() == "server" { self.serve(host).await } else { run_client(host).await };
        result.unwrap();
    }
}

fn scenario(uploads: Uploads) -> Scenario<Process<Uploads>> {
    let confirmed = |name: &'static str, over_ipv6| {
        Goal::event_capturing(name, "An upload is confirmed.", move |output| {
            *output == Output::Event(Event::Confirmed { over_ipv6 })
        })
    };
    let kinds = FaultKinds { power: true, ..FaultKinds::ALL };
    let simulation = SimulationConfig::default().fault_kinds(kinds).lasts(3.s(), 60.s());
    Process::scenario("uploads", uploads, &["server", "client"])
        .may_crash([NodeId(0)])
        .simulation(simulation.progress(confirmed("over-ipv6", true)))
        .invariant(Invariant::history(
            "intact",
            "The server stores what was sent.",
            (),
            |(), seen| match seen {
                Observed::Event {
                    event: Output::Event(Event::Stored { is_intact: false }),
                    ..
                } => violated("the stored bytes differ from the upload"),
                _ => Ok(()),
            },
        ))
        .goal(confirmed("over-ipv4", false))
}

#[test]
fn uploads_are_intact_despite_faults() {
    campaign::simulate(&scenario(Uploads { reads_in_order: true }), 5).assert_holds();
}

#[test]
fn appending_unordered_chunks_corrupts_an_upload() {
    campaign::simulate(&scenario(Uploads { reads_in_order: false }), 10).assert_violates("intact");
}
