//! Renders the output of `top`.

use client::printable::escape;
use client::top::{ClientLoad, ClientName, Load, OperationLoad, PrefixLoad, PrefixName};
use client::usage::NO_PREFIX;

use super::cluster_load::ClusterLoad;
use super::poller::MemberLimit;
use crate::output::Align::{Left, Right};
use crate::output::{Column, columns, limits, size};

const LOAD_COLUMNS: [Column; 7] = [
    ("REQUESTS", Right),
    ("ERRORS", Right),
    ("RECEIVED", Right),
    ("SENT", Right),
    ("TIME", Right),
    ("WATCHES", Right),
    ("SLOWED", Right),
];
const CLIENT_COLUMNS: [Column; 5] =
    [("API", Left), ("USER", Left), ("CERTIFICATE", Left), ("ADDRESS", Left), ("USER AGENT", Left)];
const MEMBER_COLUMNS: [Column; 1] = [("MEMBER", Left)];
const PREFIX_COLUMNS: [Column; 1] = [("PREFIX", Left)];
const OPERATION_COLUMNS: [Column; 2] = [("OPERATION", Left), ("PREFIX", Left)];

/// Renders the whole output.
pub fn show(load: &ClusterLoad) -> String {
    let reported = load.members.iter().filter(|member| member.error.is_none()).count();
    let Load { requests, errors, watches, .. } = load.total;
    let mut text = format!(
        "Last {} s, {reported} of {} members: {requests} requests ({}/s), {errors} errors, {watches} open watches\n",
        load.window_ms / 1000,
        load.members.len(),
        requests.saturating_mul(1000) / load.window_ms.max(1000),
    );
    for member in &load.members {
        if let Some(error) = &member.error {
            text += &format!("Not counted: {}: {}\n", member.name, escape(error.as_bytes()));
        }
    }
    if load.is_v2_withheld {
        text += "v2 clients and prefixes are not shown: give the v2 root user with --v2-user.\n";
    }
    let clients: Vec<_> = load.clients.iter().map(client_row).collect();
    let prefixes: Vec<_> = load.prefixes.iter().map(prefix_row).collect();
    let clients = columns(&[&LOAD_COLUMNS[..], &CLIENT_COLUMNS].concat(), &clients);
    let prefixes = columns(&[&LOAD_COLUMNS[..], &PREFIX_COLUMNS].concat(), &prefixes);
    let operations: Vec<_> = load.operations.iter().map(operation_row).collect();
    let operations =
        columns(&[&LOAD_COLUMNS[..], &OPERATION_COLUMNS, &CLIENT_COLUMNS].concat(), &operations);
    format!("{text}\n{clients}\n{prefixes}\n{operations}{}", near_limits(&load.near_limits))
}

fn near_limits(near: &[MemberLimit]) -> String {
    if near.is_empty() {
        return String::new();
    }
    let mut rows = Vec::new();
    for MemberLimit { member, limit } in near {
        for mut cells in limits::cells(limit) {
            cells.push(member.clone());
            rows.push(cells);
        }
    }
    let table = columns(&[&limits::COLUMNS[..], &MEMBER_COLUMNS].concat(), &rows);
    format!("\nClients near or at a limit:\n{table}")
}

fn client_row(ClientLoad { client, load }: &ClientLoad) -> Vec<String> {
    cells(load).into_iter().chain(client_cells(client)).collect()
}

fn prefix_row(PrefixLoad { prefix, load }: &PrefixLoad) -> Vec<String> {
    cells(load).into_iter().chain([prefix_cell(prefix)]).collect()
}

fn operation_row(OperationLoad { name, load }: &OperationLoad) -> Vec<String> {
    let operation = escape(name.operation.as_bytes()).into_owned();
    let prefix = name.prefix.as_ref().map(prefix_cell).unwrap_or_default();
    cells(load).into_iter().chain([operation, prefix]).chain(client_cells(&name.client)).collect()
}

fn client_cells(client: &ClientName) -> [String; 5] {
    let names = [
        client.api.as_bytes(),
        &client.user,
        &client.certificate,
        client.address.as_bytes(),
        &client.user_agent,
    ];
    names.map(|name| escape(name).into_owned())
}

fn prefix_cell(prefix: &PrefixName) -> String {
    if prefix.prefix.is_empty() {
        NO_PREFIX.to_owned()
    } else if prefix.is_v2 {
        format!("{} (v2)", escape(&prefix.prefix))
    } else {
        escape(&prefix.prefix).into_owned()
    }
}

fn cells(load: &Load) -> [String; 7] {
    [
        load.requests.to_string(),
        load.errors.to_string(),
        size(load.received_bytes),
        size(load.sent_bytes),
        format!("{:.3} s", load.time_us as f64 / 1e6),
        load.watches.to_string(),
        // A column of empty cells is left out.
        if load.slowed == 0 { String::new() } else { load.slowed.to_string() },
    ]
}
