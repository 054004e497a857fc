//! A program that gives a scripted response and records its input.

use std::process::Command;
use std::sync::{Arc, Mutex};

use juju::Tools;
use juju::process::{Failure, Finished, Limits, Programs};

/// One call of a tool.
#[derive(Debug, Clone, Default)]
pub struct Recorded {
    pub tool: String,
    /// A `KEY#file=PATH` argument has the file's mode, its directory's mode and its content appended.
    pub arguments: Vec<String>,
    pub stdin: String,
}

#[derive(Debug, Default)]
pub struct Fake {
    code: i32,
    /// Standard output after a success, otherwise standard error.
    output: Vec<u8>,
    last: Mutex<Option<Recorded>>,
}

impl Fake {
    pub fn answering(stdout: impl AsRef<[u8]>) -> Arc<Self> {
        Self::exiting(0, stdout)
    }

    pub fn exiting(code: i32, output: impl AsRef<[u8]>) -> Arc<Self> {
        Arc::new(Self { code, output: output.as_ref().to_vec(), last: Mutex::default() })
    }

    pub fn tools(self: &Arc<Self>) -> Tools {
        Tools::new(self.clone())
    }

    /// The last call; `None` if no tool was run.
    pub fn last(&self) -> Option<Recorded> {
        self.last.lock().unwrap().clone()
    }
}

impl Programs for Fake {
    fn run(
        &self,
        command: Command,
        stdin: Option<Vec<u8>>,
        _: Limits,
    ) -> Result<Finished, Failure> {
        *self.last.lock().unwrap() = Some(Recorded {
            tool: command.get_program().to_str().unwrap().to_owned(),
            arguments: command.get_args().map(|word| with_file(word.to_str().unwrap())).collect(),
            stdin: String::from_utf8(stdin.unwrap_or_default()).unwrap(),
        });
        let (code, output) = (Some(self.code), self.output.clone());
        Ok(match self.code {
            0 => Finished { code, stdout: output, ..Finished::default() },
            _ => Finished { code, stderr: output, ..Finished::default() },
        })
    }
}

fn with_file(argument: &str) -> String {
    use std::os::unix::fs::MetadataExt;
    let Some((_, path)) = argument.split_once("#file=") else { return argument.to_owned() };
    let path = std::path::Path::new(path);
    let [file, folder] =
        [path, path.parent().unwrap()].map(|it| it.metadata().unwrap().mode() & 0o777);
    format!("{argument} {file:o} {folder:o} {}", std::fs::read_to_string(path).unwrap())
}
