//! The list of hosts.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::str::FromStr;

/// The addresses of the processes of a search. The text format has one `host:port` per line,
/// starting with process 0; `#` begins a comment.
#[derive(Clone, Debug)]
pub struct Hosts(Vec<(String, Vec<SocketAddr>)>);

impl Hosts {
    /// Returns the number of processes.
    pub fn processes(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn addresses(&self, process: usize) -> &[SocketAddr] {
        &self.0[process].1
    }

    /// Returns the addresses of process `me` that all others can reach. `is_local` says whether an
    /// address belongs to this machine.
    pub(crate) fn reachable_addresses(
        &self,
        me: usize,
        is_local: impl Fn(IpAddr) -> bool,
    ) -> Result<Vec<SocketAddr>, String> {
        let is_this_host =
            |address: &SocketAddr| address.ip().is_loopback() || is_local(address.ip());
        let is_remote =
            |other: &usize| *other != me && !self.addresses(*other).iter().any(is_this_host);
        let mut own = self.addresses(me).to_vec();
        let Some(remote) = (0..self.processes()).find(is_remote) else { return Ok(own) };
        let Some(first) = own.first().map(SocketAddr::ip) else { return Ok(own) };
        own.retain(|address| !address.ip().is_loopback());
        if own.is_empty() {
            return Err(format!(
                "{} has the loopback address {first} here, which {} cannot reach; list this \
                 machine by its IP address, or correct its name in /etc/hosts",
                self.name(me),
                self.name(remote)
            ));
        }
        Ok(own)
    }

    /// Returns the name of a process for error messages.
    pub(crate) fn name(&self, process: usize) -> String {
        format!("process {process} ({})", self.0[process].0)
    }

    pub(crate) fn contains(&self, host: IpAddr) -> bool {
        self.0.iter().flat_map(|(_, addresses)| addresses).any(|address| address.ip() == host)
    }
}

impl FromStr for Hosts {
    type Err = String;

    fn from_str(text: &str) -> Result<Hosts, String> {
        let mut hosts: Vec<(String, Vec<SocketAddr>)> = Vec::new();
        for (number, line) in (1..).zip(text.replace("\r\n", "\n").split(['\n', '\r'])) {
            let host = line.split('#').next().unwrap_or_default().trim();
            if host.is_empty() {
                continue;
            }
            let invalid = |reason: &str| format!("line {number}: `{host}` {reason}");
            let addresses: Vec<SocketAddr> = host
                .to_socket_addrs()
                .map_err(|error| invalid(&format!("is not an address ({error}); write host:port")))?
                .collect();
            if addresses.iter().any(|address| address.ip().is_unspecified() || address.port() == 0)
            {
                return Err(invalid("is not reachable; name a specific host and port"));
            }
            if hosts.iter().flat_map(|(_, known)| known).any(|known| addresses.contains(known)) {
                return Err(invalid("is listed twice; give each process a port of its own"));
            }
            hosts.push((host.to_string(), addresses));
        }
        if hosts.is_empty() {
            Err("it lists no host; write host:port on each line".to_string())
        } else {
            Ok(Hosts(hosts))
        }
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;

    #[test]
    fn comments_and_blank_lines_are_skipped() {
        let hosts: Hosts = "# two\r\n 127.0.0.1:1 # leads\r\n\r\n[::1]:2".parse().expect("hosts");
        assert_eq!((hosts.processes(), hosts.name(1).as_str()), (2, "process 1 ([::1]:2)"));
    }

    /// Debian maps a machine's own name to 127.0.1.1. No socket is opened here.
    #[test]
    fn a_loopback_address_serves_only_processes_on_one_machine() {
        let reachable = |own: &[&str], other: &str| {
            let parsed =
                |texts: &[&str]| texts.iter().map(|text| text.parse().expect(text)).collect();
            let hosts =
                Hosts(vec![("alpha".into(), parsed(own)), ("beta".into(), parsed(&[other]))]);
            let own = hosts.reachable_addresses(0, |ip| ip == IpAddr::from([192, 0, 2, 1]));
            own.map(|own| format!("{own:?}"))
        };
        let loopback = "127.0.1.1:1";
        let local = "192.0.2.1:2";
        let remote = "192.0.2.2:1";
        assert_eq!(reachable(&[loopback], "127.0.0.1:2").as_deref(), Ok("[127.0.1.1:1]"));
        assert_eq!(reachable(&[loopback], local).as_deref(), Ok("[127.0.1.1:1]"));
        assert_eq!(reachable(&[loopback, local], remote).as_deref(), Ok("[192.0.2.1:2]"));
        pin(&reachable(&[loopback], remote).expect_err("it is unreachable"));
    }

    #[test]
    fn an_error_names_its_line() {
        pin(&"# none\n".parse::<Hosts>().expect_err("no host"));
        for host in ["127.0.0.1", "127.0.0.1:70000", "0.0.0.0:1", "127.0.0.1:0", "127.0.0.1:1"] {
            pin(&format!("127.0.0.1:1\n\n{host}").parse::<Hosts>().expect_err(host));
        }
    }
}
