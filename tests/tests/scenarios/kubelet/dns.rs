//! The cluster's name server: the names and aliases of the pods that exist.

use std::net::UdpSocket;
use std::sync::atomic::Ordering;

use simple_dns::rdata::RData;
use simple_dns::{CLASS, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE};

use super::{HOST, Kubelet};

const QUERY_BYTES_MAX: usize = 1500;

pub(super) fn resolv_conf() -> String {
    format!("nameserver {HOST}\nsearch default.svc.cluster.local svc.cluster.local cluster.local\n")
}

/// Answers until the sandbox ends.
pub(super) fn serve(kubelet: Kubelet) {
    let socket = UdpSocket::bind((HOST, 53)).unwrap();
    std::thread::spawn(move || {
        let mut query = [0; QUERY_BYTES_MAX];
        while let Ok((length, asker)) = socket.recv_from(&mut query) {
            if kubelet.0.dns_is_down.load(Ordering::Relaxed) {
                continue;
            }
            if let Some(reply) = answer(&kubelet, &query[..length]) {
                // The client may have lost its address since the query.
                let _ = socket.send_to(&reply, asker);
            }
        }
    });
}

fn answer(kubelet: &Kubelet, query: &[u8]) -> Option<Vec<u8>> {
    let query = Packet::parse(query).ok()?;
    let question = query.questions.first()?;
    let name = question.qname.to_string().to_lowercase();
    let mut pods = kubelet.pods();
    pods.retain(|pod| pod.exists() && (pod.name() == name || pod.spec().aliases.contains(&name)));
    let mut reply = Packet::new_reply(query.id());
    reply.set_flags(PacketFlag::AUTHORITATIVE_ANSWER | PacketFlag::RECURSION_AVAILABLE);
    reply.questions.push(question.clone());
    if pods.is_empty() {
        *reply.rcode_mut() = RCODE::NameError;
    }
    for pod in pods.iter().filter(|_| question.qtype == QTYPE::TYPE(TYPE::A)) {
        let address = RData::A(pod.ip().into());
        reply.answers.push(ResourceRecord::new(question.qname.clone(), CLASS::IN, 0, address));
    }
    reply.build_bytes_vec_compressed().ok()
}
