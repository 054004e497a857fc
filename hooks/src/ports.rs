//! Detects ports in use by another program, which can keep a member from starting despite valid options.

use std::io::ErrorKind;
use std::net::TcpListener;

use crate::facts::Addresses;
use crate::options::Options;

/// The ports in `options` that are in use at this unit's addresses, including by a running member.
pub fn taken(addresses: &Addresses, options: &Options) -> Vec<u16> {
    let peer = addresses.peer_bind.as_deref();
    let client = addresses.client_bind.as_deref().or(peer);
    let wanted = [(client, options.port), (peer, options.management_port)];
    let is_taken = |(host, port): &(Option<&str>, u16)| {
        let bound = host.map(|host| TcpListener::bind((host, *port)));
        matches!(bound, Some(Err(error)) if error.kind() == ErrorKind::AddrInUse)
    };
    wanted.into_iter().filter(is_taken).map(|(_, port)| port).collect()
}

/// The status message for ports in use.
pub fn in_use_message(ports: &[u16]) -> String {
    let ports = ports.iter().map(u16::to_string).collect::<Vec<_>>().join(" and ");
    format!("port {ports} is in use by another program: stop that program or change the option")
}

#[cfg(test)]
mod tests {
    use super::*;
    use juju::Config;

    #[test]
    fn a_port_is_taken_while_somebody_listens() {
        let held = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = held.local_addr().unwrap().port();
        let json = format!(r#"{{"port":{port},"management-port":1}}"#);
        let config = Config::from_config(serde_json::from_str(&json).unwrap());
        let options = Options::read(&config).unwrap();
        let host = Some("127.0.0.1".to_owned());
        let addresses = Addresses { peer_bind: host, ..Addresses::default() };
        assert_eq!(taken(&addresses, &options), [port]);
        drop(held);
        assert!(taken(&addresses, &options).is_empty());
        assert!(in_use_message(&[2379, 2380]).len() <= 120);
    }
}
