//! Runs the operations of `host.sh` on a host, through the system's `ssh`.
//!
//! The remote command line is a constant. The script and its data arrive on standard input, so no login shell parses
//! them, and no key appears in a process list or in sudo's log.

use std::io::{self, Read};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use sha2::{Digest, Sha256};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::{ChildStdin, Command};

use super::file::Host;
use crate::commands::tls::files::failed;
use crate::commands::tls::host_files::{HostFiles, Variables, shell_word};
use crate::model::failure::Failure;

const SCRIPT: &str = include_str!("host.sh");

/// Reads the script up to its closing NUL, so a script that was cut off never runs. An upload follows the NUL.
const REMOTE_COMMAND: &str = r#"bash -c 'r="IFS= read -r -d \"\" s && eval \"\$s\""; [ $UID = 0 ] && exec bash -c "$r"; exec sudo -n bash -c "$r"'"#;

const OPTIONS: [&str; 7] = [
    "BatchMode=yes",
    "ConnectTimeout=10",
    "ServerAliveInterval=10",
    "ServerAliveCountMax=3",
    "RequestTTY=no",
    "RemoteCommand=none",
    "ClearAllForwardings=yes",
];

/// Precedes an operation's result.
const MARKER: &str = "-- quoratectl cluster --";

/// Above the script's wait for an earlier operation.
const CALL_MAX: Duration = Duration::from_secs(15 * 60);
/// For an operation that moves a whole database.
const TRANSFER_MAX: Duration = Duration::from_secs(6 * 3600);

/// The largest result is a list of backups.
const OUTPUT_BYTES_MAX: u64 = 64 << 20;
const CHUNK_BYTES: usize = 1 << 20;

/// The exit code of ssh's own errors.
const SSH_FAILED: i32 = 255;

/// One operation on one host.
pub struct Call<'a> {
    host: &'a Host,
    words: Vec<String>,
    files: Vec<String>,
    variables: Vec<String>,
    upload: Option<&'a Path>,
    time_max: Duration,
}

impl Host {
    /// Begins a call of a function of `host.sh`, with its arguments.
    pub fn call(&self, words: &[&str]) -> Call<'_> {
        let words = words.iter().map(|word| (*word).to_owned()).collect();
        let (files, variables) = (Vec::new(), Vec::new());
        Call { host: self, words, files, variables, upload: None, time_max: CALL_MAX }
    }
}

impl<'a> Call<'a> {
    /// Sets the script's `FILES`.
    pub fn files(self, files: HostFiles) -> Self {
        let files = files.into_iter().flat_map(|(path, content)| [path.to_owned(), content]);
        Self { files: files.collect(), ..self }
    }

    /// Sets the script's `VARIABLES`.
    pub fn variables(self, variables: &Variables) -> Self {
        let variables = variables.iter().map(|(name, value)| format!("{name}={value}"));
        Self { variables: variables.collect(), ..self }
    }

    /// Sends a file as the operation's standard input.
    pub fn upload(self, file: &'a Path) -> Self {
        Self { upload: Some(file), ..self.transfer() }
    }

    /// Allows the time that a whole database may take.
    pub fn transfer(self) -> Self {
        Self { time_max: TRANSFER_MAX, ..self }
    }

    /// Runs the operation and returns its output.
    ///
    /// # Errors
    /// `Connection` if the operation did not report, else its last lines of standard error. Both name the host.
    pub async fn run(self) -> Result<String, Failure> {
        let (address, ssh) = (&self.host.member.address, &self.host.ssh);
        let (code, output, errors) = match tokio::time::timeout(self.time_max, self.exchange())
            .await
        {
            Ok(Ok(finished)) => finished,
            Ok(Err(error)) => {
                return Err(Failure::Other(format!("{address}: cannot run ssh: {error}")));
            }
            Err(_) => {
                let (operation, minutes) = (&self.words[0], self.time_max.as_secs() / 60);
                let text = format!("{address}: {operation} did not complete in {minutes} minutes");
                return Err(Failure::Connection(text));
            }
        };
        let errors = printable(errors.trim());
        match (output.split_once(&format!("\n{MARKER}\n")), code) {
            (Some((_, result)), Some(0)) => Ok(result.to_owned()),
            (Some(_), Some(1)) => Err(Failure::Other(format!("{address}: {errors}"))),
            (_, Some(SSH_FAILED) | None) => Err(Failure::Connection(format!(
                "{address}: {errors} (ssh {ssh} must work without a prompt)"
            ))),
            _ => Err(Failure::Connection(format!(
                "{address}: {errors} (the host needs bash, and root or sudo without a password)"
            ))),
        }
    }

    async fn exchange(&self) -> io::Result<(Option<i32>, String, String)> {
        let script = self.script()?;
        let mut command = Command::new("ssh");
        command.args(OPTIONS.iter().flat_map(|option| ["-o", option]));
        command.args(["--", &self.host.ssh, REMOTE_COMMAND]).kill_on_drop(true);
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let (stdin, stdout, stderr) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let ((), output, errors) = tokio::try_join!(
            self.send(script, stdin.expect("it is piped")),
            read(stdout.expect("it is piped")),
            read(stderr.expect("it is piped")),
        )?;
        Ok((child.wait().await?.code(), output, errors))
    }

    fn script(&self) -> io::Result<String> {
        let [files, variables, words] = [&self.files, &self.variables, &self.words]
            .map(|words| Vec::from_iter(words.iter().map(|word| shell_word(word))).join(" "));
        let call = format!("FILES=({files})\nVARIABLES=({variables})\nmain '{MARKER}' {words}\n");
        match call.contains('\0') {
            true => Err(io::Error::other("a setting contains a NUL character")),
            false => Ok(format!("{SCRIPT}{call}\0")),
        }
    }

    /// A failed write means that ssh has exited, and its own message says why.
    async fn send(&self, script: String, mut stdin: ChildStdin) -> io::Result<()> {
        let is_open = stdin.write_all(script.as_bytes()).await.is_ok();
        let Some(path) = self.upload.filter(|_| is_open) else { return Ok(()) };
        let (mut file, mut chunk) = (std::fs::File::open(path)?, vec![0; CHUNK_BYTES]);
        let bar = backup::progress::bytes(file.metadata()?.len());
        loop {
            let count = file.read(&mut chunk)?;
            if count == 0 || stdin.write_all(&chunk[..count]).await.is_err() {
                bar.finish_and_clear();
                return Ok(());
            }
            bar.inc(count as u64);
        }
    }
}

async fn read(stream: impl AsyncRead + Unpin) -> io::Result<String> {
    let mut bytes = Vec::new();
    match stream.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes).await? as u64 {
        OUTPUT_BYTES_MAX => Err(io::Error::other("the host's output is too long")),
        _ => Ok(String::from_utf8_lossy(&bytes).into_owned()),
    }
}

/// The host name that `~/.ssh/config` gives an alias, unless the alias resolves by itself.
pub async fn host_of_alias(alias: &str) -> Option<String> {
    if tokio::net::lookup_host((alias, 0)).await.is_ok() {
        return None;
    }
    let settings = Command::new("ssh").args(["-G", "--", alias]).output().await.ok()?;
    let settings = String::from_utf8(settings.stdout).ok()?;
    let host = settings.lines().find_map(|line| line.strip_prefix("hostname "))?;
    (!host.eq_ignore_ascii_case(alias)).then(|| host.to_owned())
}

/// Text from a host, without passwords and the characters that control a terminal.
pub fn printable(text: &str) -> String {
    let text = client::redact::hide_passwords(text);
    text.chars().filter(|letter| *letter == '\n' || !letter.is_control()).collect()
}

/// A SHA-256 as `sha256sum` prints it.
pub fn checksum(text: &str) -> String {
    hexadecimal(Sha256::new_with_prefix(text))
}

/// The [`checksum`] of a file.
///
/// # Errors
/// When the path is not a readable regular file.
pub fn file_checksum(path: &Path) -> Result<String, Failure> {
    let digest = || {
        bounded::check_regular_file(path, u64::MAX)?;
        let (mut file, mut chunk) = (std::fs::File::open(path)?, vec![0; CHUNK_BYTES]);
        let mut digest = Sha256::new();
        loop {
            match file.read(&mut chunk)? {
                0 => return Ok(hexadecimal(digest)),
                count => digest.update(&chunk[..count]),
            }
        }
    };
    digest().map_err(|error| failed("read", path, &error))
}

fn hexadecimal(digest: Sha256) -> String {
    digest.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    /// What the script receives, with `main` replaced by a function that prints it.
    fn received(call: &Call<'_>, bytes_cut: usize) -> String {
        let printer = r#"main() { printf '%s|' "${FILES[@]}" "${VARIABLES[@]}" "${@:2}"; }"#;
        let script = call.script().unwrap().replace(SCRIPT, &format!("{printer}\n"));
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &REMOTE_COMMAND.replace("$UID", "0")]);
        let mut shell = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let sent = &script.as_bytes()[..script.len() - bytes_cut];
        shell.stdin.take().unwrap().write_all(sent).unwrap();
        String::from_utf8(shell.wait_with_output().unwrap().stdout).unwrap()
    }

    #[test]
    fn text_reaches_the_script_as_data_and_a_cut_script_does_not_run() {
        let text = "it's $(echo a) `echo b` \"c\" \\ ) ; *\n#é";
        let host = Host::parse("a").unwrap();
        let call = host.call(&["op", text]).files([("f", text.to_owned())].into());
        let call = call.variables(&[("V".to_owned(), text.to_owned())].into());
        assert_eq!(received(&call, 0), format!("f|{text}|V={text}|op|{text}|"));
        assert_eq!(received(&call, 1), "");
        assert!(host.call(&["op", "a\0b"]).script().is_err());
    }
}
