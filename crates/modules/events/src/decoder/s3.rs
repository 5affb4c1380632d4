//! Notifications of S3: sent directly or through EventBridge. MinIO and Ceph use the direct form.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;
use serde_json::Value;
use stanchion_jobs_api::image_import::{ImportArgs, ImportFile, is_ignored};

/// Largest number of records in a notification. S3 sends one.
const MAX_RECORDS: usize = 100;

/// Bucket and prefix of `media.inbox`.
#[derive(Clone, Debug)]
pub(super) struct Inbox {
    /// `None` if the inbox is not on S3, such as a mounted bucket.
    bucket: Option<String>,
    /// Empty, or ends with a slash.
    prefix: String,
}

/// A file that has arrived in the inbox.
pub(super) struct NewFile {
    pub(super) args: ImportArgs,
    /// Id of this write. It also recognizes a notification that S3 has sent twice, as two messages.
    pub(super) id: Option<String>,
}

impl Inbox {
    pub(super) fn new(url: &str) -> Self {
        let path = url
            .strip_prefix("s3://")
            .map(|path| path.trim_end_matches('/'));
        let (bucket, prefix) = match path.map(|path| path.split_once('/').ok_or(path)) {
            Some(Ok((bucket, prefix))) => (Some(bucket), format!("{prefix}/")),
            Some(Err(bucket)) => (Some(bucket), String::new()),
            None => (None, String::new()),
        };
        Self {
            bucket: bucket.map(str::to_owned),
            prefix,
        }
    }

    /// Returns the files that a notification announces. Test events, deletions, directories, the
    /// files of sync tools and objects outside the prefix are left out.
    pub(super) fn new_files(&self, body: &str) -> Result<Vec<NewFile>, String> {
        let notification = serde_json::from_str::<Value>(body)
            .map_err(|why| format!("the notification is not JSON: {why}"))?;
        if let Some(records) = notification["Records"].as_array() {
            if records.len() > MAX_RECORDS {
                return Err(format!(
                    "the notification has more than {MAX_RECORDS} records"
                ));
            }
            if records
                .iter()
                .any(|record| !record["eventName"].is_string() || !record["s3"].is_object())
            {
                return Err("a record has no `eventName` or no `s3`".to_owned());
            }
            let is_created =
                |name: &str| name.trim_start_matches("s3:").starts_with("ObjectCreated:");
            let records = records
                .iter()
                .filter(|record| record["eventName"].as_str().is_some_and(is_created));
            let files = records.map(|record| {
                let key = decode(object_key(&record["s3"])?)?;
                self.new_file(&record["s3"], &key, &record["eventTime"])
            });
            files.filter_map(Result::transpose).collect()
        } else if notification["source"] == "aws.s3" {
            if notification["detail-type"] != "Object Created" {
                return Ok(Vec::new());
            }
            self.files_of_event(&notification["detail"], &notification["time"])
        } else if notification["Event"] == "s3:TestEvent" {
            Ok(Vec::new())
        } else {
            Err("the message is not an S3 notification".to_owned())
        }
    }

    /// EventBridge does not document whether it encodes keys. So `front+back.jpg` announces that
    /// file or `front back.jpg`, and each is imported if it exists.
    fn files_of_event(&self, detail: &Value, time: &Value) -> Result<Vec<NewFile>, String> {
        let key = object_key(detail)?;
        let mut literal = self.new_file(detail, key, time);
        let may_be_encoded = key.bytes().all(|byte| byte.is_ascii_graphic());
        let other_key = decode(key)
            .ok()
            .filter(|other| may_be_encoded && other != key);
        if let (Ok(Some(file)), Some(_)) = (&mut literal, &other_key) {
            file.args.if_exists = true;
        }
        let decoded = other_key.map_or(Ok(None), |key| self.new_file(detail, &key, time));
        match (literal, decoded) {
            (Ok(Some(literal)), Ok(Some(mut decoded))) => {
                decoded.args.if_exists = true;
                Ok(vec![literal, decoded])
            }
            (Ok(Some(file)), _) | (_, Ok(Some(file))) => Ok(vec![file]),
            (literal, _) => literal.map(|_| Vec::new()),
        }
    }

    fn new_file(&self, record: &Value, key: &str, time: &Value) -> Result<Option<NewFile>, String> {
        let bucket = &record["bucket"]["name"];
        let object = &record["object"];
        if self.bucket.as_ref().is_some_and(|inbox| bucket != inbox) {
            return Err(format!(
                "the bucket {bucket} is not the one in `media.inbox`"
            ));
        }
        let Some(key) = key
            .strip_prefix(&self.prefix)
            .filter(|key| !key.is_empty() && !key.ends_with('/') && !is_ignored(key))
        else {
            return Ok(None);
        };
        // A SKU can contain a slash, and a file name cannot.
        let sku = key.rsplit_once('/').map(|(sku, _name)| sku);
        let sku =
            sku.ok_or_else(|| format!("the object key {key:?} does not have the form SKU/NAME"))?;
        let sequencer = object["sequencer"].as_str().filter(|text| !text.is_empty());
        Ok(Some(NewFile {
            id: sequencer.map(|sequencer| format!("{bucket} {key:?} {sequencer} {time}")),
            args: ImportArgs {
                sku: sku.to_owned(),
                file: ImportFile::Key(key.to_owned()),
                alt: None,
                position: None,
                if_exists: false,
            },
        }))
    }
}

fn object_key(record: &Value) -> Result<&str, &'static str> {
    record["object"]["key"]
        .as_str()
        .ok_or("a record has no object key")
}

/// Decodes a key that is encoded like the field of a form.
fn decode(key: &str) -> Result<String, &'static str> {
    percent_decode_str(&key.replace('+', " "))
        .decode_utf8()
        .map(Cow::into_owned)
        .map_err(|_| "the object key is not UTF-8")
}
