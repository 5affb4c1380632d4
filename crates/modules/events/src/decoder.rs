//! Turns a message into jobs, without I/O.

mod body;
mod s3;

use std::collections::HashMap;
use std::time::Duration;

use serde::Deserialize;
use serde_json::value::{RawValue, to_raw_value};
use stanchion_brokers::Message;
use stanchion_jobs::{
    Job as _, JobId, Kind, NewJob, Priority, QueueName, Traceparent, Unique, UniqueScope,
};
use stanchion_jobs_api::image_import::ImportImage;
use stanchion_jobs_api::{JobRequest, OwnKinds, PolicyInput};
use stanchion_kernel::{Ids, Timestamp};

use crate::status::clip;
use crate::{Format, SettingsError, SourceSection};

/// Age above which a timestamp counts as wrong. It is the longest retention of SQS.
const MAX_AGE: Duration = Duration::from_hours(14 * 24);

/// The rules by which the messages of one source become jobs.
#[derive(Clone, Debug)]
pub struct Decoder {
    source: String,
    pub(crate) format: Format,
    pub(crate) queue: QueueName,
    pub(crate) priority: Priority,
    /// The allowed kinds. The formats `json` and `s3` have one.
    kinds: Vec<Kind>,
    /// Path to the id in the format `json`, with dots between the names.
    id_field: Option<String>,
    inbox: s3::Inbox,
    own_kinds: OwnKinds,
}

/// Body of a message in the format `job`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct JobMessage<'a> {
    #[serde(borrow)]
    id: Option<&'a RawValue>,
    kind: Kind,
    #[serde(borrow)]
    args: Option<&'a RawValue>,
    run_at: Option<Timestamp>,
    delay_seconds: Option<u64>,
    policy: Option<PolicyInput>,
}

/// A job, and the id that its message body gives it.
type Decoded = (NewJob, Option<String>);

impl Decoder {
    /// Checks the settings of the source `name`. `inbox` is the URL in `media.inbox`.
    ///
    /// # Errors
    /// If a key is missing, has no effect in this format, or names a kind that no worker would run
    /// or that is internal.
    pub fn new(
        name: &str,
        section: &SourceSection,
        inbox: Option<&str>,
        own_kinds: OwnKinds,
    ) -> Result<Self, SettingsError> {
        let error = SettingsError::new;
        let (key, names) = match (section.format, &section.kind, section.kinds.as_slice()) {
            (Format::Job, None, names @ [_, ..]) => ("kinds", names.to_vec()),
            (Format::Json, Some(name), []) => ("kind", vec![name.clone()]),
            (Format::S3, None, []) => ("queue", vec![ImportImage::KIND.to_owned()]),
            (Format::Job, ..) => {
                return Err(error(
                    "kinds",
                    "the format `job` requires this list, and does not accept `kind`",
                ));
            }
            (Format::Json, ..) => {
                return Err(error(
                    "kind",
                    "the format `json` requires this setting, and does not accept `kinds`",
                ));
            }
            (Format::S3, ..) => {
                return Err(error("format", "`s3` accepts neither `kind` nor `kinds`"));
            }
        };
        if section.format == Format::S3 && inbox.is_none() {
            return Err(error("format", "`s3` needs `media.inbox`"));
        }
        if section.format != Format::Json && section.id_field.is_some() {
            return Err(error(
                "id_field",
                "only the format `json` accepts this setting",
            ));
        }
        let queue =
            QueueName::new(&section.queue).map_err(|why| SettingsError::new("queue", why))?;
        let kind = |name: &String| {
            let kind = Kind::new(name).map_err(|why| SettingsError::new(key, why))?;
            own_kinds
                .check_kind(&kind, &queue)
                .map_err(|why| SettingsError::new(key, why))?;
            Ok(kind)
        };
        Ok(Self {
            source: name.to_owned(),
            format: section.format,
            kinds: names.iter().map(kind).collect::<Result<_, _>>()?,
            queue,
            priority: Priority::new(section.priority)
                .map_err(|why| SettingsError::new("priority", why))?,
            id_field: section.id_field.clone(),
            inbox: s3::Inbox::new(inbox.unwrap_or_default()),
            own_kinds,
        })
    }

    /// Returns the jobs of a message; none for a tombstone, or a notification that announces no
    /// file. A second delivery gives the same unique keys, unless the message has no id at all.
    ///
    /// # Errors
    /// The reason why the message is invalid.
    pub fn decode(
        &self,
        message: &Message,
        ids: &Ids,
        now: Timestamp,
    ) -> Result<Vec<NewJob>, String> {
        if message.is_tombstone {
            return Ok(Vec::new());
        }
        let published = body::without_envelope(message);
        let message = published.as_ref().unwrap_or(message);
        let body = body::parse(&message.body)?;
        let decoded = match self.format {
            Format::Job => self.job(body, ids).map(|job| vec![job]),
            Format::Json => self.json(body, ids).map(|job| vec![job]),
            Format::S3 => self.imports(body, ids),
        };
        let jobs = decoded.map_err(clip)?.into_iter().enumerate();
        let finish = |(index, (job, id)): (usize, Decoded)| NewJob {
            unique: Some(match id {
                Some(id) => self.unique(&job, &[b"body", id.as_bytes()]),
                None => self.unique_by_delivery(&job, message, index),
            }),
            priority: self.priority,
            traceparent: message
                .traceparent
                .as_ref()
                .and_then(|text| Traceparent::new(text).ok()),
            published_at: published_at(message, now),
            ..job
        };
        Ok(jobs.map(finish).collect())
    }

    fn job(&self, body: &RawValue, ids: &Ids) -> Result<Decoded, String> {
        if !body.get().starts_with('{') {
            return Err("the message is not a JSON object".to_owned());
        }
        let job: JobMessage<'_> = serde_json::from_str(body.get())
            .map_err(|why| format!("the message is not a job: {why}"))?;
        if !self.kinds.contains(&job.kind) {
            return Err(format!(
                "the kind `{}` is not in `sources.{}.kinds`",
                job.kind, self.source
            ));
        }
        let id = job.id.map(|id| producer_id("id", id)).transpose()?;
        let request = JobRequest {
            run_at: job.run_at,
            delay_seconds: job.delay_seconds,
            policy: job.policy.unwrap_or_default(),
            ..JobRequest::new(
                job.kind,
                self.queue.clone(),
                job.args.unwrap_or(RawValue::NULL),
            )
        };
        let job = request.into_job(JobId(ids.next()), &self.own_kinds);
        Ok((job.map_err(|why| why.to_string())?, id))
    }

    fn json(&self, body: &RawValue, ids: &Ids) -> Result<Decoded, String> {
        let read_id = |path: &str| {
            let id = path.split('.').try_fold(body, field).ok_or_else(|| {
                let source = &self.source;
                format!(
                    "the message has no field `{path}`, which `sources.{source}.id_field` names"
                )
            })?;
            producer_id(path, id)
        };
        let id = self.id_field.as_deref().map(read_id).transpose()?;
        Ok((self.plain(body, ids)?, id))
    }

    fn plain(&self, args: &RawValue, ids: &Ids) -> Result<NewJob, String> {
        let request = JobRequest::new(self.kinds[0].clone(), self.queue.clone(), args);
        request
            .into_job(JobId(ids.next()), &self.own_kinds)
            .map_err(|why| why.to_string())
    }

    fn imports(&self, body: &RawValue, ids: &Ids) -> Result<Vec<Decoded>, String> {
        let import = |file: s3::NewFile| {
            let args = to_raw_value(&file.args).map_err(|why| why.to_string())?;
            Ok((self.plain(&args, ids)?, file.id))
        };
        self.inbox
            .new_files(body.get())?
            .into_iter()
            .map(import)
            .collect()
    }

    /// Returns the unique key for a job whose message body has no id.
    pub(crate) fn unique_by_delivery(
        &self,
        job: &NewJob,
        message: &Message,
        index: usize,
    ) -> Unique {
        match &message.id {
            // The body separates two messages to which a producer has given the same id.
            Some(id) => self.unique(
                job,
                &[
                    b"broker",
                    id.as_bytes(),
                    &index.to_le_bytes(),
                    &message.body,
                ],
            ),
            // This key recognizes only the repeat of a commit whose result was lost.
            None => self.unique(job, &[b"job", job.id.0.as_bytes()]),
        }
    }

    fn unique(&self, job: &NewJob, parts: &[&[u8]]) -> Unique {
        let mut hasher = blake3::Hasher::new();
        for part in [self.source.as_bytes()].iter().chain(parts) {
            hasher
                .update(&(part.len() as u64).to_le_bytes())
                .update(part);
        }
        // The source's queue can change between two deliveries of a message, so it must not be part
        // of the key.
        let queue = QueueName::new(crate::handlers::EVENTS_QUEUE).expect("a valid name");
        Unique {
            key: Unique::key(&queue, &job.kind, hasher.finalize().as_bytes()),
            scope: UniqueScope::Remembered,
        }
    }
}

/// Returns a field of a JSON object.
fn field<'a>(object: &'a RawValue, name: &str) -> Option<&'a RawValue> {
    let fields = serde_json::from_str::<HashMap<String, &RawValue>>(object.get());
    fields.ok()?.remove(name)
}

/// Reads the id in the field `name`. A number keeps all its digits.
fn producer_id(name: &str, id: &RawValue) -> Result<String, String> {
    let digits = id.get().trim_start_matches('-');
    match serde_json::from_str::<String>(id.get()) {
        Ok(id) if !id.is_empty() => Ok(id),
        Err(_) if digits.bytes().all(|byte| byte.is_ascii_digit()) => Ok(id.get().to_owned()),
        _ => Err(format!("`{name}` must be a non-empty string or an integer")),
    }
}

/// Returns the time of publishing if it is plausible. Producers confuse seconds and milliseconds,
/// for example.
pub(crate) fn published_at(message: &Message, now: Timestamp) -> Option<Timestamp> {
    let is_plausible =
        |at: &Timestamp| now.since(*at) <= MAX_AGE && at.since(now) <= Duration::from_mins(1);
    message.published_at.filter(is_plausible)
}

#[cfg(test)]
mod tests;
