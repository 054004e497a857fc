//! CoreDNS, whose Go client 3.5.0 sends its endpoint list as HTTP/2's `:authority`.

use std::fs;
use std::net::Ipv4Addr;
use std::time::Duration;

use quorate_tests::{Client, Cluster, Port, Process};
use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, Question, TYPE};
use tokio::net::UdpSocket;

use super::guide;
use super::operation::{expect_equal, put, retry};
use super::tools::COREDNS;

/// Above the 5 s after which CoreDNS gives up on the store.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
const REPLY_BYTES_MAX: usize = 512;

pub struct CoreDns {
    process: Process,
    port: Port,
}

impl CoreDns {
    pub fn start(cluster: &Cluster) -> Self {
        let (home, port) = (cluster.directory(), Port::claim());
        let settings = guide::settings("CoreDNS", cluster);
        let (zone, plugins) = settings.split_once(" {").unwrap();
        let corefile = format!("{zone}:{} {{\n  bind 127.0.0.1{plugins}", port.number());
        fs::write(home.join("Corefile"), corefile).unwrap();
        Self {
            process: Process::start(&mut COREDNS.command(home), &home.join("coredns.log")),
            port,
        }
    }

    /// Resolves a record that is new in this round.
    pub async fn operate(&mut self, store: &Client, round: u8) {
        let address = Ipv4Addr::new(192, 0, 2, round).to_string();
        let record = format!(r#"{{"host": "{address}"}}"#);
        put(store, &format!("/skydns/com/example/round-{round}"), &record).await;
        retry("CoreDNS resolves a new record", async || {
            self.process.assert_running();
            let found = self.resolve(&format!("round-{round}.example.com")).await?;
            expect_equal(&found.to_string(), &address)
        })
        .await;
    }

    async fn resolve(&self, name: &str) -> Result<Ipv4Addr, String> {
        let mut query = Packet::new_query(1);
        let name = Name::new(name).unwrap();
        query.questions.push(Question::new(name, TYPE::A.into(), CLASS::IN.into(), false));
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        socket.connect(self.port.address()).await.unwrap();
        socket.send(&query.build_bytes_vec().unwrap()).await.unwrap();
        let mut buffer = [0; REPLY_BYTES_MAX];
        let received = tokio::time::timeout(QUERY_TIMEOUT, socket.recv(&mut buffer)).await;
        let length = received.map_err(|_| "no response")?.map_err(|error| error.to_string())?;
        let reply = Packet::parse(&buffer[..length]).unwrap();
        match reply.answers.first().map(|answer| &answer.rdata) {
            Some(RData::A(record)) => Ok(record.address.into()),
            _ => Err(format!("no address: {:?}", reply.rcode())),
        }
    }
}
