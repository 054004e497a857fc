//! Repeats one kind of call from several clients on one connection.

use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use bytes::Bytes;
use client::{Channel, Credentials, Keep, Method, block_on};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use tokio::task::JoinSet;

/// A closed loop of calls to a plain endpoint.
pub struct Calls<'a> {
    pub endpoint: &'a str,
    pub method: Method,
    pub clients: u64,
    /// A shorter response lacks keys.
    pub response_bytes_min: usize,
}

impl Calls<'_> {
    /// Sends what `request` returns for `window`, and at least once. Returns the calls per second.
    ///
    /// # Errors
    /// When a call fails, or its response is too short.
    pub fn rate(
        &self,
        window: Duration,
        request: impl Fn(&mut SmallRng) -> Bytes + 'static,
    ) -> Result<f64> {
        let Self { endpoint, method, clients, response_bytes_min } = *self;
        let (request, started) = (Rc::new(request), Instant::now());
        let calls: u64 = block_on(async {
            let channel = Rc::new(Channel::new(endpoint, &Credentials::default())?);
            let mut running = JoinSet::new();
            for seed in 0..clients {
                let (channel, request) = (channel.clone(), request.clone());
                running.spawn_local(async move {
                    let (mut rng, mut calls) = (SmallRng::seed_from_u64(seed), 0);
                    while calls == 0 || started.elapsed() < window {
                        let reply = channel.call(method, request(&mut rng), Keep::Head).await?;
                        let bytes = reply.bytes;
                        ensure!(bytes >= response_bytes_min, "a response has only {bytes} bytes");
                        calls += 1;
                    }
                    Ok(calls)
                });
            }
            running.join_all().await.into_iter().sum::<Result<u64>>()
        })??;
        Ok(calls as f64 / started.elapsed().as_secs_f64())
    }
}
