//! Observability flags: metrics, logging and tracing.

use super::Status::{Ignored, Works};
use super::{COUNT, Flag, Kind};

const TRACES: super::Status =
    Ignored("tracing is not implemented; slow requests are logged with their wait times");

#[rustfmt::skip]
pub(super) const MONITORING: &[Flag] = &[
    Flag::new("enable-pprof", Kind::Bool, "false",
        Ignored("Quorate has no Go runtime; use perf to profile it"),
        "Serve Go runtime profiles under /debug/pprof/."),
    Flag::new("metrics", Kind::Choice(&["basic", "extensive"]), "basic", Works,
        "Whether /metrics includes histograms per gRPC method."),
    Flag::new("listen-metrics-urls", Kind::Urls, "", Works,
        "Additional URLs that serve only /metrics, the health endpoints and the status page."),
];

#[rustfmt::skip]
pub(super) const LOGGING: &[Flag] = &[
    Flag::new("logger", Kind::Choice(&["zap", "capnslog"]), "zap",
        Ignored("logs always use the format of etcd's zap logger"),
        "Logging library."),
    Flag::new("log-outputs", Kind::List, "default", Works,
        "Log destinations: stderr, stdout, systemd/journal or file paths; default means stderr."),
    Flag::new("log-level",
        Kind::Choice(&["debug", "info", "warn", "error", "dpanic", "panic", "fatal"]), "info", Works,
        "Minimum level of messages to log."),
    Flag::new("log-format", Kind::Choice(&["json", "console"]), "json", Works,
        "Log format: one JSON object per line, or human-readable text."),
    Flag::new("enable-log-rotation", Kind::Bool, "false", Works,
        "Rotate the log file when it reaches its maximum size. --log-outputs may name only one file."),
    Flag::new("log-rotation-config-json", Kind::Text,
        r#"{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}"#, Works,
        "Log rotation settings as JSON: maxsize (megabytes per file), maxage (days to keep old files), \
         maxbackups (old files to keep) and compress; 0 means no limit."),
    Flag::new("disable-log-sampling", Kind::Bool, "false",
        Ignored("logs are never sampled"),
        "Disable sampling of repeated log messages."),
    Flag::new("warning-unary-request-duration", Kind::Duration, "300ms", Works,
        "Log unary requests that take longer than this, with their caller, keys and wait times; 0 disables the warning."),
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
        "Instance ID in traces."),
    Flag::new("distributed-tracing-sampling-rate", COUNT, "0", TRACES,
        "Number of requests to trace per million."),
];
