//! The package's life cycle, from installation to removal.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixDatagram;
use std::process::ExitStatus;
use std::time::Duration;

use quorate_tests::{Client, Port, Process, Suite, cases, pb};
use rustix::process::Signal;

use crate::installed::system::{System, missing};

const SETTINGS: &str = "etc/quorate/quorate.yaml";
const DATA: &str = "var/lib/quorate";

pub fn add(suite: &mut Suite) {
    cases!(
        suite.case(missing()),
        a_package_keeps_data_from_its_installation_to_its_purge,
        a_purge_without_data_leaves_no_folder
    );
}

async fn a_package_keeps_data_from_its_installation_to_its_purge() {
    let system = System::new();
    system.install();
    let folder = fs::metadata(system.path(DATA)).unwrap();
    assert!(folder.uid() != 0 && folder.mode() & 0o777 == 0o700, "{folder:?}");

    let ports = [Port::claim(), Port::claim()];
    let settings = fs::read_to_string(system.path(SETTINGS)).unwrap();
    let settings = settings.replace("127.0.0.1:2379", &ports[0].address());
    let settings = settings.replace("127.0.0.1:2380", &ports[1].address());
    fs::write(system.path(SETTINGS), &settings).unwrap();

    let mut service = Service::start(&system).await;
    let client = Client::new(&ports[0].url());
    let put = pb::PutRequest { key: "a".into(), value: "b".into(), ..Default::default() };
    client.put(put).await.unwrap();
    assert!(service.stop().await.success());

    // Reinstall over the existing package, as an upgrade does.
    system.install();
    assert_eq!(fs::read_to_string(system.path(SETTINGS)).unwrap(), settings);
    let self_healing = settings.replace("#self-healing: true", "self-healing: true");
    fs::write(system.path(SETTINGS), self_healing).unwrap();
    let mut service = Service::start(&system).await;
    let client = Client::new(&ports[0].url());
    let range = pb::RangeRequest { key: "a".into(), ..Default::default() };
    assert_eq!(client.range(range).await.unwrap().kvs[0].value, "b");
    has_the_tool(&system, &ports[0]);
    let status = system.command("root", "quorate admin status").output().unwrap();
    assert!(status.stdout.starts_with(br#"{"name":"default","#), "{status:?}");
    assert!(service.stop().await.success());

    system.dpkg("--remove", "quorate");
    assert!(!system.path("usr/bin/quorate").exists() && system.path(SETTINGS).exists());
    let said = system.dpkg("--purge", "quorate");
    assert!(said.contains("still in /var/lib/quorate"), "{said}");
    assert!(!system.path("etc/quorate").exists() && system.path(DATA).join("member").exists());
}

fn has_the_tool(system: &System, member: &Port) {
    let line = format!("quoratectl --endpoints={} --command-timeout=30s get a", member.url());
    let output = system.command("quorate", &line).output().unwrap();
    assert_eq!(output.stdout, b"a\nb\n", "{output:?}");
    for (script, mark) in [
        ("bash-completion/completions/quoratectl", "complete -F _quoratectl"),
        ("zsh/vendor-completions/_quoratectl", "#compdef quoratectl"),
        ("fish/vendor_completions.d/quoratectl.fish", "complete -c quoratectl"),
    ] {
        let text = fs::read_to_string(system.path("usr/share").join(script)).unwrap();
        assert!(text.contains(mark), "{script}");
    }
}

async fn a_purge_without_data_leaves_no_folder() {
    let system = System::new();
    system.install();
    let said = system.dpkg("--purge", "quorate");
    assert!(!said.contains(DATA) && !system.path(DATA).exists(), "{said}");
    assert!(!system.path("var/backups/quorate").exists());
}

/// The unit file's command, run as systemd would run it but without sandboxing.
struct Service {
    process: Process,
    /// Receives the member's `sd_notify` messages.
    _manager: UnixDatagram,
}

impl Service {
    /// Starts the service and waits until it reports readiness.
    async fn start(system: &System) -> Self {
        let unit = system.path("lib/systemd/system/quorate.service");
        let unit = fs::read_to_string(unit).unwrap();
        let setting = |name| unit.lines().find_map(|line| line.strip_prefix(name)).unwrap();
        let address = system.path("run/notify.sock");
        // Remove the socket of the previous start.
        let _ = fs::remove_file(&address);
        let manager = UnixDatagram::bind(&address).unwrap();
        manager.set_nonblocking(true).unwrap();
        rustix::fs::chmod(&address, rustix::fs::Mode::from_raw_mode(0o666)).unwrap();
        let mut command = system.command(setting("User="), setting("ExecStart="));
        command.env("NOTIFY_SOCKET", "/run/notify.sock");
        let mut process = Process::start(&mut command, &system.path("run/service.log"));
        let is_ready = async || {
            let mut text = [0; 4096];
            let length = manager.recv(&mut text).ok()?;
            String::from_utf8_lossy(&text[..length]).contains("READY=1").then_some(())
        };
        process.wait_until("the member is ready", is_ready).await;
        Self { process, _manager: manager }
    }

    /// Sends SIGTERM and returns the exit status.
    async fn stop(&mut self) -> ExitStatus {
        self.process.signal(Signal::TERM);
        self.process.exits_within(Duration::from_secs(30)).await
    }
}
