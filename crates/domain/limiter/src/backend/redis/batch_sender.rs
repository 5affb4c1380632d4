//! Sends calls to Redis in batches. Calls that arrive during a script run are part of the next one.

use std::sync::Arc;

use redis::{Cmd, Pipeline, Value};
use tokio::sync::Mutex;

use super::batch::{decode, encode, is_repeatable, takes};
use super::config::RedisConfig;
use super::connection::{Connection, Responses, ScriptRun};
use super::probe::Seen;
use super::script::Script;
use crate::backend::calls::{PendingCall, WaitingCalls, reply, unavailable};
use crate::observe;
use crate::operation::Response;

/// `WAIT` gets this fraction (1/n) of the time limit for the response.
const WAIT_PART: u32 = 2;

/// Calls for the buckets of a hash tag, which several senders share.
#[derive(Debug)]
pub(super) struct SharedCalls {
    pub(super) waiting: Mutex<WaitingCalls>,
    pub(super) epoch_key: String,
    pub(super) config: RedisConfig,
    pub(super) seen: Seen,
}

pub(super) struct BatchSender {
    calls: Arc<SharedCalls>,
    connection: Connection,
    script: Script,
}

impl BatchSender {
    pub(super) fn new(calls: Arc<SharedCalls>, connection: Connection) -> Self {
        let script = Script::new();
        Self {
            calls,
            connection,
            script,
        }
    }

    /// Sends calls until the queue is closed.
    pub(super) async fn run(mut self) {
        let max_batch_size = self.calls.config.batch;
        loop {
            let calls = self.calls.waiting.lock().await.next(max_batch_size).await;
            let Some(calls) = calls else { return };
            // Operations that must not be repeated are sent separately.
            let (repeatable, once): (Vec<_>, Vec<_>) = calls
                .into_iter()
                .partition(|call| is_repeatable(&call.operation));
            for (calls, is_repeatable) in [(repeatable, true), (once, false)] {
                if !calls.is_empty() {
                    self.run_script(calls, is_repeatable).await;
                }
            }
        }
    }

    async fn run_script(&mut self, calls: Vec<PendingCall>, is_repeatable: bool) {
        observe::batch(calls.len());
        let SharedCalls {
            config,
            epoch_key,
            seen,
            ..
        } = &*self.calls;
        let operations: Vec<_> = calls.iter().map(|call| &call.operation).collect();
        let command = self.script.command();
        let command = encode(command, epoch_key, config, seen.reading(), &operations);
        let takes = operations.iter().any(|operation| takes(operation));
        let script_run = ScriptRun {
            commands: acknowledged(command, config, takes),
            epoch_key: epoch_key.clone(),
            is_repeatable,
        };
        let responses = self.connection.run_script(&script_run).await;
        deliver(calls, responses, config.acknowledged_by);
    }
}

/// The script, followed by `WAIT` on the same connection.
fn acknowledged(command: Cmd, config: &RedisConfig, takes: bool) -> Pipeline {
    let mut pipeline = Pipeline::with_capacity(2);
    pipeline.add_command(command);
    if config.acknowledged_by > 0 && takes {
        let within = config.reply_within / WAIT_PART;
        pipeline
            .cmd("WAIT")
            .arg(config.acknowledged_by)
            .arg(u64::try_from(within.as_millis()).unwrap_or(u64::MAX).max(1));
    }
    pipeline
}

fn deliver(calls: Vec<PendingCall>, responses: Responses, acknowledged_by: u32) {
    let replies = responses.and_then(|responses| {
        let decoded = decode(responses.first().unwrap_or(&Value::Nil), calls.len())?;
        let is_acknowledged = match responses.get(1) {
            None => true,
            Some(Value::Int(by)) => *by >= i64::from(acknowledged_by),
            Some(_) => false,
        };
        let confirm = |(call, response): (&PendingCall, Response)| {
            let may_be_lost = response.granted && takes(&call.operation) && !is_acknowledged;
            let lost = || unavailable("too few replicas confirmed the debit");
            if may_be_lost {
                Err(lost())
            } else {
                Ok(response)
            }
        };
        Ok(calls.iter().zip(decoded).map(confirm).collect())
    });
    reply(calls, replies);
}
