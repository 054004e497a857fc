//! Observability flags: metrics, logging and tracing.

use super::Status::{Ignored, Works};
use super::{COUNT, Flag, Kind};

const TRACES: super::Status =
    Ignored("no traces are made; slow requests are logged with what they waited for");

#[rustfmt::skip]
pub(super) const MONITORING: &[Flag] = &[
    Flag::new("enable-pprof", Kind::Bool, "false",
        Ignored("there is no Go runtime here to profile; perf profiles this process"),
        "Serve profiles of Go's runtime under /debug/pprof/."),
    Flag::new("metrics", Kind::Choice(&["basic", "extensive"]), "basic", Works,
        "Whether /metrics includes histograms per gRPC method."),
    Flag::new("listen-metrics-urls", Kind::Urls, "", Works,
        "More addresses that serve /metrics and the health checks, and nothing else."),
];

#[rustfmt::skip]
pub(super) const LOGGING: &[Flag] = &[
    Flag::new("logger", Kind::Choice(&["zap"]), "zap", Works,
        "Accepted for compatibility: log lines have the layout of etcd's zap logger."),
    Flag::new("log-outputs", Kind::List, "default", Works,
        "Where log lines go: stderr, stdout, systemd/journal or file paths; default means stderr."),
    Flag::new("log-level",
        Kind::Choice(&["debug", "info", "warn", "error", "dpanic", "panic", "fatal"]), "info", Works,
        "The least important lines to log."),
    Flag::new("log-format", Kind::Choice(&["json", "console"]), "json", Works,
        "One JSON object per line, or text for people."),
    Flag::new("enable-log-rotation", Kind::Bool, "false", Works,
        "Put the log file aside when it is full; needs exactly one file among --log-outputs."),
    Flag::new("log-rotation-config-json", Kind::Text,
        r#"{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}"#, Works,
        "When a log file is full (maxsize, megabytes), how long (maxage, days) and how many \
         (maxbackups) old ones stay, and whether they are compressed; 0 means no limit."),
    Flag::new("disable-log-sampling", Kind::Bool, "false",
        Ignored("log lines are never left out to save work"),
        "Log every line even when many are alike."),
    Flag::new("warning-unary-request-duration", Kind::Duration, "300ms", Works,
        "A request that takes longer is logged, with what it waited for; 0 means never."),
];

#[rustfmt::skip]
pub(super) const TRACING: &[Flag] = &[
    Flag::new("enable-distributed-tracing", Kind::Bool, "false", TRACES,
        "Send traces to a collector."),
    Flag::new("distributed-tracing-address", Kind::Text, "localhost:4317", TRACES,
        "Address of the trace collector."),
    Flag::new("distributed-tracing-service-name", Kind::Text, "etcd", TRACES,
        "Service name in traces."),
    Flag::new("distributed-tracing-instance-id", Kind::Text, "", TRACES,
        "Instance id in traces."),
    Flag::new("distributed-tracing-sampling-rate", COUNT, "0", TRACES,
        "Requests traced out of a million."),
];
