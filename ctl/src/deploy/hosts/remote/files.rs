//! Reads, replaces and transfers files on a host.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Write};
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest, Sha256};

use super::command::{Command, Output};
use super::services::{BACKUP_UNIT, systemctl};
use super::{ETC, Remote};
use crate::deploy::hosts::checksum::{checksum, hexadecimal};
use crate::deploy::hosts::console::failure;
use crate::deploy::hosts::record::{self, Record};
use crate::deploy::tls::files::failed;
use crate::deploy::tls::host_files::HostFiles;
use crate::model::failure::Failure;
use crate::output::size;

/// One request of a transfer. It must arrive within the relay's idle time.
pub(super) const CHUNK_BYTES: u64 = 4 << 20;

/// The disk space that even the smallest file takes.
const BLOCK_BYTES: usize = 4096;

/// Who may read a file. Only root can change it.
#[derive(Clone, Copy)]
pub(super) enum Readers {
    Root,
    Member,
}

/// The commands that replace files durably. No file is replaced before all are written, so a full disk cannot
/// separate a key from its certificate.
pub(super) fn replace(files: &[(String, &str)], readers: Readers) -> Vec<Command> {
    let access = match readers {
        Readers::Root => ["--mode=600", "--group=root"],
        Readers::Member => ["--mode=640", "--group=quorate"],
    };
    let (mut commands, mut renames, mut directories) = (Vec::new(), Vec::new(), Vec::new());
    for (path, content) in files {
        let new = format!("{path}.new");
        commands.push(Command::new(&["install", "-D", "/dev/null", &new]).args(&access));
        let write = Command::new(&["dd", &format!("of={new}"), "conv=fsync", "status=none"]);
        commands.push(write.input(content));
        renames.push(Command::new(&["mv", "-T", &new, path]));
        directories.push(path.rsplit_once('/').expect("the path is absolute").0);
    }
    directories.dedup();
    commands.extend(renames);
    commands.push(Command::new(&["sync"]).args(&directories));
    commands
}

/// The path of a file in the settings directory.
pub(super) fn in_etc(name: &str) -> String {
    format!("{ETC}/{name}")
}

/// Prints the free space of the disk that holds, or would hold, `path`.
pub(super) fn df(path: &str) -> Command {
    let ancestors = Vec::from_iter(Path::new(path).ancestors().filter_map(Path::to_str));
    Command::new(&["df", "--output=avail", "--block-size=1"]).args(&ancestors)
}

impl Remote {
    /// Writes the files below `/etc/quorate` that differ, and verifies their checksums.
    pub async fn write_files(&self, files: &HostFiles) -> Result<(), Failure> {
        let changed = self.differing(files).await?;
        if changed.is_empty() {
            return Ok(());
        }
        let tls = in_etc("tls");
        self.run(Command::new(&["install", "-d", "--mode=750", "--group=quorate", &tls])).await?;
        let contents = changed.iter().map(|name| (in_etc(name), files[name].as_str()));
        let mut afterwards = Vec::new();
        if changed.contains(&"tls/ca.pem") || changed.contains(&"tls/backup.key") {
            // The backup service reads its certificates only when it starts.
            afterwards.push(systemctl(&["reset-failed", BACKUP_UNIT]).optional());
            afterwards.push(systemctl(&["try-restart", "--no-block", BACKUP_UNIT]).optional());
        }
        self.replace_files(&Vec::from_iter(contents), Readers::Member, afterwards).await?;
        if let Some(name) = self.differing(files).await?.first() {
            return Err(self.failure(format!("{ETC}/{name} has a wrong checksum; check the disk")));
        }
        Ok(())
    }

    /// Overwrites a small PEM file below `/etc/quorate` within the disk block that it has, which works on a full disk.
    pub async fn overwrite_pem(&self, name: &str, content: &str) -> Result<(), Failure> {
        let [present] = self.read_files([name]).await?;
        if present.trim_end() == content.trim_end() {
            return Ok(());
        }
        let padded = content.to_owned() + &"\n".repeat(present.len().saturating_sub(content.len()));
        if present.is_empty() || padded.len() > BLOCK_BYTES {
            return Err(self.failure(format!("there is no disk space for {ETC}/{name}")));
        }
        let write = Command::new(&["dd", &format!("of={}", in_etc(name)), "conv=notrunc,fsync"]);
        let write = write.args(&["bs=1M", "iflag=fullblock", "status=none"]);
        self.run(write.input(&padded)).await.map(drop)
    }

    pub async fn write_record(&self, record: &Record) -> Result<(), Failure> {
        let text = serde_json::to_string_pretty(record).expect("the record is plain JSON") + "\n";
        self.replace_files(&[(in_etc(record::NAME), &text)], Readers::Root, Vec::new()).await
    }

    /// Runs [`replace`] and `afterwards` in one request. Leaves no temporary file after a failure.
    pub(super) async fn replace_files(
        &self,
        files: &[(String, &str)],
        readers: Readers,
        afterwards: Vec<Command>,
    ) -> Result<(), Failure> {
        let commands = [replace(files, readers), afterwards].concat();
        let Err(error) = self.run_all(&commands).await else { return Ok(()) };
        let temporary = Vec::from_iter(files.iter().map(|(path, _)| format!("{path}.new")));
        self.query([Command::new(&["rm", "-f"]).args(&temporary)]).await?;
        Err(error)
    }

    async fn differing(&self, files: &HostFiles) -> Result<Vec<&'static str>, Failure> {
        let present = self.checksums().await?;
        let differing =
            files.iter().filter(|(name, text)| present.get(**name) != Some(&checksum(text)));
        Ok(differing.map(|(name, _)| *name).collect())
    }

    /// The checksums of the readable certificates, keys and seeds, by their paths below `/etc/quorate`.
    pub(super) async fn checksums(&self) -> Result<BTreeMap<String, String>, Failure> {
        let find = Command::new(&["find", "-L", &in_etc("seeds"), &in_etc("tls"), "-type", "f"]);
        let [listed] = self.query([find.args(&["-exec", "sha256sum", "{}", "+"])]).await?;
        let separator = format!("  {ETC}/");
        let pairs = listed.stdout.lines().filter_map(|line| line.split_once(&separator));
        Ok(pairs.map(|(checksum, name)| (name.to_owned(), checksum.to_owned())).collect())
    }

    /// The texts of files below `/etc/quorate`. A missing file is empty.
    pub async fn read_files<const N: usize>(
        &self,
        names: [&str; N],
    ) -> Result<[String; N], Failure> {
        let outputs = self.query(names.map(|name| Command::new(&["cat", &in_etc(name)]))).await?;
        for output in &outputs {
            if !output.is_success() && !output.is_not_found() {
                return Err(self.failure(output.cause()));
            }
        }
        Ok(outputs.map(|output| output.stdout))
    }

    /// Reads the output of [`df`]: the line of the nearest directory that exists.
    pub(super) fn parse_free_bytes(&self, df: &Output) -> Result<u64, Failure> {
        let line = df.stdout.lines().nth(1).ok_or_else(|| self.failure(df.cause()))?;
        self.parse("the output of df", line)
    }

    /// Fails unless the disk of `path` has `needed_bytes` free for `purpose`.
    pub async fn check_space(
        &self,
        path: &str,
        needed_bytes: u64,
        purpose: &str,
    ) -> Result<(), Failure> {
        let [output] = self.query([df(path)]).await?;
        let free_bytes = self.parse_free_bytes(&output)?;
        if free_bytes >= needed_bytes {
            return Ok(());
        }
        let (free, needed) = (size(free_bytes), size(needed_bytes));
        Err(self
            .failure(format!("{path} has {free} of free disk space, and {purpose} needs {needed}")))
    }

    pub(super) async fn file_bytes(&self, path: &str) -> Result<u64, Failure> {
        self.parse("a file's size", &self.run(Command::new(&["stat", "--format=%s", path])).await?)
    }

    /// Copies a file to the host. `user` builds the commands of the file's owner.
    pub(super) async fn upload(
        &self,
        from: &Path,
        to: &str,
        user: fn(&[&str]) -> Command,
    ) -> Result<(), Failure> {
        let unreadable = |error| failed("read", from, &error);
        let file = File::open(from).map_err(unreadable)?;
        let bar = backup::progress::bytes(file.metadata().map_err(unreadable)?.len());
        self.run_all(&[user(&["rm", "-f", to]), user(&["touch", to])]).await?;
        let append = user(&["dd", &format!("of={to}"), "bs=1M", "iflag=fullblock", "status=none"])
            .args(&["oflag=append", "conv=notrunc"]);
        let (mut digest, mut chunk) = (Sha256::new(), Vec::new());
        while (&file).take(CHUNK_BYTES).read_to_end(&mut chunk).map_err(unreadable)? > 0 {
            self.run_with_bytes(&append, &chunk).await?;
            digest.update(&chunk);
            bar.inc(chunk.len() as u64);
            chunk.clear();
        }
        bar.finish_and_clear();
        self.run(user(&["sync", to]).long_running()).await?;
        self.verify_transfer(to, digest).await
    }

    /// Copies a file from the host. `user` is as for [`Self::upload`].
    pub(super) async fn download(
        &self,
        from: &str,
        to: &mut impl Write,
        user: fn(&[&str]) -> Command,
    ) -> Result<(), Failure> {
        let bytes = self.file_bytes(from).await?;
        let (bar, mut digest) = (backup::progress::bytes(bytes), Sha256::new());
        for number in 0..bytes.div_ceil(CHUNK_BYTES) {
            let read = user(&["dd", &format!("if={from}"), "count=1", "status=none"])
                .args(&[format!("bs={CHUNK_BYTES}"), format!("skip={number}")]);
            let request = format!("report encode {}", read.quoted());
            let encoded = self.stdout_of(self.request_one(&request, &[], read.time_max).await?)?;
            let chunk = STANDARD.decode(encoded.trim_end()).map_err(|error| self.failure(error))?;
            to.write_all(&chunk)
                .map_err(|error| failure(format!("cannot write on this machine: {error}")))?;
            digest.update(&chunk);
            bar.inc(chunk.len() as u64);
        }
        bar.finish_and_clear();
        self.verify_transfer(from, digest).await
    }

    async fn verify_transfer(&self, path: &str, digest: Sha256) -> Result<(), Failure> {
        let printed = self.run(Command::new(&["sha256sum", path]).long_running()).await?;
        if printed.starts_with(&hexadecimal(digest)) {
            return Ok(());
        }
        Err(self.failure(format!("the transfer of {path} was damaged; run the command again")))
    }
}
