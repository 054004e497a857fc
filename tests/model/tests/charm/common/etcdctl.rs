//! `etcdctl` as a client that uses the charm's published credentials, and a continuous writer built on it.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use model::Bag;
use tempfile::TempDir;

use super::{APP, Etcd};

/// Timeout of one write, including retries: 1.5 times an election on a busy machine.
const WRITE_MAX: Duration = Duration::from_secs(12);
/// Delay between writes.
const PAUSE: Duration = Duration::from_millis(40);

/// A client with its endpoints and, for https, its TLS files.
pub struct Etcdctl {
    endpoints: String,
    files: Option<TempDir>,
}

impl Etcdctl {
    /// Creates a client that takes ownership of existing TLS files.
    pub fn new(endpoints: &str, files: Option<TempDir>) -> Self {
        Self { endpoints: endpoints.to_owned(), files }
    }

    /// Creates a client from the endpoints and credentials in a unit's relation databag.
    pub fn of_relation(etcd: &Etcd, endpoint: &str, unit: &str) -> Self {
        Self::of_databag(&etcd.model.databag(endpoint, unit))
    }

    /// Creates a client from the endpoints and credentials in a databag.
    pub fn of_databag(bag: &Bag) -> Self {
        let text = |key: &str| bag.get(key).cloned().unwrap_or_default();
        let files = bag
            .contains_key("client_key")
            .then(|| with_files(&text("client_ca"), &text("client_cert"), &text("client_key")));
        Self::new(&text("connection_string"), files)
    }

    /// A copy of this client without a client certificate.
    pub fn without_certificate(&self) -> Self {
        let ca = fs::read_to_string(self.files.as_ref().unwrap().path().join("ca.crt")).unwrap();
        Self::new(&self.endpoints, Some(with_files(&ca, "", "")))
    }

    /// Runs etcdctl and returns its standard output or its error message.
    pub fn run(&self, words: &[&str]) -> Result<String, String> {
        let mut command = Command::new("etcdctl");
        command.env_clear().env("ETCDCTL_API", "3").env("PATH", std::env::var_os("PATH").unwrap());
        command.args(["--endpoints", &self.endpoints, "--command-timeout=3s", "--dial-timeout=2s"]);
        if let Some(files) = &self.files {
            let path = |name: &str| files.path().join(name);
            command.arg("--cacert").arg(path("ca.crt"));
            if path("client.key").exists() {
                command.arg("--cert").arg(path("client.crt"));
                command.arg("--key").arg(path("client.key"));
            }
        }
        let output = command.args(words).output().expect("etcdctl runs");
        if output.status.success() {
            Ok(String::from_utf8_lossy(&output.stdout).into_owned())
        } else {
            Err(String::from_utf8_lossy(&output.stderr).trim().to_owned())
        }
    }

    /// Writes a key; panics when that fails.
    pub fn put(&self, key: &str, value: &str) {
        self.run(&["put", key, value]).unwrap_or_else(|line| panic!("put {key}: {line}"));
    }

    /// Reads a key; panics when that fails.
    pub fn get(&self, key: &str) -> String {
        let read = self.run(&["get", "--print-value-only", key]);
        read.unwrap_or_else(|line| panic!("get {key}: {line}")).trim_end().to_owned()
    }
}

/// Writes PEM texts to a client's TLS files. A client without a certificate gets only the CA file.
pub fn with_files(ca: &str, certificate: &str, key: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        if !text.is_empty() {
            fs::write(folder.path().join(name), text).unwrap();
        }
    };
    write("ca.crt", ca);
    write("client.crt", certificate);
    write("client.key", key);
    folder
}

/// Unpacks the archive of action `package-client-credentials`.
pub fn unpacked(archive: &Path) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let file = fs::File::open(archive).unwrap();
    tar::Archive::new(flate2::read::GzDecoder::new(file)).unpack(folder.path()).unwrap();
    let place = folder.path().join("etcd_credentials");
    for name in ["ca.crt", "client.crt", "client.key", "README.txt"] {
        fs::rename(place.join(name), folder.path().join(name)).unwrap();
    }
    folder
}

/// A client that writes `load/<n>` sequentially, using the most recently published endpoints and credentials.
pub struct SteadyWrites {
    must_end: Arc<AtomicBool>,
    thread: Option<JoinHandle<Written>>,
}

/// The results of a continuous writer.
#[derive(Debug, Default)]
pub struct Written {
    /// The number of acknowledged writes, from `load/0` on.
    pub acknowledged: usize,
    /// Writes that timed out.
    pub failures: Vec<String>,
    /// The duration of the slowest write.
    pub slowest: Duration,
}

impl SteadyWrites {
    /// Starts writing as a unit that is related at `etcd:db`.
    pub fn start(etcd: &Etcd) -> Self {
        let model = etcd.model.observer();
        Self::following(move || {
            model.unit_databags(APP, "db").into_iter().next().unwrap_or_default()
        })
    }

    /// Starts writing with the databag that `relation` returns.
    pub fn following(relation: impl Fn() -> Bag + Send + 'static) -> Self {
        let must_end = Arc::new(AtomicBool::new(false));
        let end = Arc::clone(&must_end);
        let thread = Some(std::thread::spawn(move || write_until(relation, &end)));
        Self { must_end, thread }
    }

    /// Stops the writer and returns its results. Panics if a write failed.
    pub fn end(mut self) -> Written {
        self.must_end.store(true, Ordering::Relaxed);
        let thread = self.thread.take().expect("the writer is stopped only once");
        let written = thread.join().expect("the writer does not panic");
        assert!(written.failures.is_empty(), "writes failed: {:#?}", written.failures);
        assert!(written.acknowledged > 0, "nothing was written");
        eprintln!("{} writes, the slowest took {:?}", written.acknowledged, written.slowest);
        written
    }
}

impl Drop for SteadyWrites {
    fn drop(&mut self) {
        self.must_end.store(true, Ordering::Relaxed);
    }
}

/// Reads the relation before every attempt, as a related application's hooks do. The test's own thread cannot do that:
/// on a busy machine, all TLS phases can pass before it next evaluates a condition.
fn write_until(relation: impl Fn() -> Bag, must_end: &AtomicBool) -> Written {
    let mut written = Written::default();
    while !must_end.load(Ordering::Relaxed) && written.failures.is_empty() {
        let began = Instant::now();
        let key = format!("load/{}", written.acknowledged);
        loop {
            let client = Etcdctl::of_databag(&relation());
            match client.run(&["put", &key, "x"]) {
                Ok(_) => {
                    written.acknowledged += 1;
                    written.slowest = written.slowest.max(began.elapsed());
                    break;
                }
                Err(line) if began.elapsed() > WRITE_MAX => {
                    written.failures.push(format!("{key} at {}: {line}", client.endpoints));
                    break;
                }
                Err(_) => std::thread::sleep(PAUSE),
            }
        }
        std::thread::sleep(PAUSE);
    }
    written
}
