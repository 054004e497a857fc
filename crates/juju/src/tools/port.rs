//! Ports that the firewall lets through once the application is exposed.

use super::Tools;
use crate::error::Result;

impl Tools {
    /// Opens a TCP port when the hook ends: `open-port PORT/tcp`. Fails if another unit of the machine has opened it.
    pub fn open_port(&self, port: u16) -> Result<()> {
        self.call("open-port").arg(format!("{port}/tcp")).done()
    }

    /// Closes a TCP port when the hook ends: `close-port PORT/tcp`.
    pub fn close_port(&self, port: u16) -> Result<()> {
        self.call("close-port").arg(format!("{port}/tcp")).done()
    }

    /// The single TCP ports that this unit has open, without ranges: `opened-ports --format=json`.
    pub fn opened_ports(&self) -> Result<Vec<u16>> {
        let ports: Option<Vec<String>> = self.call("opened-ports").arg("--format=json").json()?;
        Ok(ports
            .iter()
            .flatten()
            .filter_map(|port| port.strip_suffix("/tcp")?.parse().ok())
            .collect())
    }
}
