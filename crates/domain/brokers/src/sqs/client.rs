//! Signed requests to one queue, and the meaning of their errors.

use std::time::Duration;

use bytes::Bytes;
use object_store::RetryConfig;
use object_store::aws::{AmazonS3Builder, AwsAuthorizer, AwsCredentialProvider};
use object_store::client::HttpRequest;
use reqwest::{Method, Request, StatusCode, header, redirect};
use serde_json::{Value, json};
use url::Url;

use crate::{BrokerError, Settings, webhook};

/// Limit of one call with its credentials. It leaves five seconds for the response to a long poll.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Room for ten messages of 1 MiB. Escapes in JSON can triple their size.
const MAX_RESPONSE_BYTES: usize = 32 << 20;
/// Error codes for a message that is too large or has forbidden characters. The last one is that of
/// ElasticMQ.
const INVALID_MESSAGE: [&str; 4] = [
    "BatchRequestTooLong",
    "InvalidMessageContents",
    "InvalidParameterValue",
    "InvalidAttributeValue",
];

pub(super) struct Client {
    http: reqwest::Client,
    queue: Url,
    region: String,
    credentials: AwsCredentialProvider,
}

impl Client {
    /// Creates a client, and checks the credentials and the queue with one request.
    pub(super) async fn connect(queue: &Url, settings: &Settings) -> Result<Self, BrokerError> {
        let region = region(queue, &settings.variables).ok_or_else(|| {
            BrokerError::Config("the URL's host name contains no region; set AWS_REGION".to_owned())
        })?;
        let http =
            stanchion_http_client::for_url(queue.as_str()).redirect(redirect::Policy::none());
        let client = Self {
            http: http.build().map_err(failed)?,
            queue: queue.clone(),
            region: region.to_owned(),
            credentials: credentials(region, &settings.variables)?,
        };
        client.backlog().await?;
        Ok(client)
    }

    pub(super) async fn backlog(&self) -> Result<u64, BrokerError> {
        const NAME: &str = "ApproximateNumberOfMessages";
        let request = json!({ "AttributeNames": [NAME] });
        let response = self.call("GetQueueAttributes", request).await?;
        let count = response["Attributes"][NAME].as_str();
        count
            .and_then(|count| count.parse().ok())
            .ok_or_else(not_sqs)
    }

    /// Calls an action with up to ten entries, and returns for each `Ok` or the description of its
    /// failure. The latter is `null` if the response omits the entry.
    pub(super) async fn batch(
        &self,
        action: &str,
        mut entries: Vec<Value>,
    ) -> Result<Vec<Result<(), Value>>, BrokerError> {
        for (index, entry) in entries.iter_mut().enumerate() {
            entry["Id"] = index.to_string().into();
        }
        let response = self.call(action, json!({ "Entries": entries })).await?;
        let result = |entry: &Value| {
            let find = |list: &str| {
                response[list]
                    .as_array()?
                    .iter()
                    .find(|result| result["Id"] == entry["Id"])
            };
            match find("Successful") {
                Some(_) => Ok(()),
                None => Err(find("Failed").cloned().unwrap_or_default()),
            }
        };
        Ok(entries.iter().map(result).collect())
    }

    /// Sends an invalid request, and fails only if SQS denies the action itself.
    pub(super) async fn try_action(&self, action: &str, body: Value) -> Result<(), BrokerError> {
        match self.call(action, body).await {
            Err(error) if error.to_string().contains("AccessDenied") => Err(error),
            _ => Ok(()),
        }
    }

    pub(super) async fn call(&self, action: &str, mut body: Value) -> Result<Value, BrokerError> {
        body["QueueUrl"] = self.queue.as_str().into();
        let call = tokio::time::timeout(TIMEOUT, self.post(action, body.to_string().into()));
        let (status, body) = call.await.map_err(|_| {
            BrokerError::Unavailable(format!(
                "SQS did not respond to {action} within {TIMEOUT:?}"
            ))
        })??;
        match serde_json::from_slice(&body) {
            Ok(response) if status.is_success() => Ok(response),
            Err(_) if status.is_success() => Err(not_sqs()),
            error => Err(refusal(action, status, &error.unwrap_or_default())),
        }
    }

    async fn post(&self, action: &str, body: Bytes) -> Result<(StatusCode, Vec<u8>), BrokerError> {
        let request = self.http.post(self.queue.origin().ascii_serialization());
        let request = request
            .header(header::CONTENT_TYPE, "application/x-amz-json-1.0")
            .header("x-amz-target", format!("AmazonSQS.{action}"))
            .body(body.clone());
        let mut request = request.build().map_err(failed)?;
        self.sign(&mut request, body).await?;
        let mut response = self.http.execute(request).await.map_err(failed)?;
        let mut bytes = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            bytes.extend_from_slice(&chunk);
            if bytes.len() > MAX_RESPONSE_BYTES {
                return Err(not_sqs());
            }
        }
        Ok((response.status(), bytes))
    }

    async fn sign(&self, request: &mut Request, body: Bytes) -> Result<(), BrokerError> {
        let credential = self.credentials.get_credential().await;
        let credential = credential.map_err(no_credentials)?;
        // The signer panics on a line break, which a value from a file often ends with.
        let token = credential.token.as_deref().unwrap_or_default();
        if [&credential.key_id, token, &self.region]
            .concat()
            .contains(char::is_control)
        {
            return Err(no_credentials("the key, token or region has a line break"));
        }
        let mut signed = HttpRequest::new(body.into());
        *signed.method_mut() = Method::POST;
        *signed.uri_mut() = request.url().as_str().parse().map_err(|_| not_sqs())?;
        *signed.headers_mut() = request.headers().clone();
        let signer = AwsAuthorizer::new(&credential, "sqs", &self.region);
        signer
            .try_authorize(&mut signed, None)
            .map_err(no_credentials)?;
        *request.headers_mut() = signed.into_parts().0.headers;
        Ok(())
    }
}

/// Returns the region of a host such as `sqs.eu-west-1.amazonaws.com` or
/// `vpce-1.sqs.eu-west-1.vpce.amazonaws.com`, else that of the environment.
fn region<'a>(queue: &'a Url, variables: &'a [(String, String)]) -> Option<&'a str> {
    let host = queue.host_str().unwrap_or_default();
    let domains = [".amazonaws.com", ".amazonaws.com.cn", ".api.aws"];
    let labels = domains.iter().find_map(|domain| host.strip_suffix(domain));
    let labels = labels.unwrap_or_default().split('.');
    let mut rest = labels.skip_while(|label| !["sqs", "sqs-fips"].contains(label));
    let variable = |name| {
        variables
            .iter()
            .find(|(other, _)| *other == name)
            .map(|(_, value)| value.as_str())
    };
    rest.nth(1)
        .or(variable("AWS_REGION"))
        .or(variable("AWS_DEFAULT_REGION"))
}

/// Returns the credential chain of `object_store`, which offers it only as a part of an S3 client.
/// It caches and renews credentials.
fn credentials(
    region: &str,
    variables: &[(String, String)],
) -> Result<AwsCredentialProvider, BrokerError> {
    let mut builder = AmazonS3Builder::new();
    for (name, value) in variables
        .iter()
        .filter(|(name, _)| name.starts_with("AWS_"))
    {
        if let Ok(key) = name.to_ascii_lowercase().parse() {
            builder = builder.with_config(key, value);
        }
    }
    let retries = RetryConfig {
        max_retries: 2,
        ..RetryConfig::default()
    };
    let builder = builder.with_region(region).with_retry(retries);
    let s3 = builder
        .with_http_connector(stanchion_http_client::Connector)
        .with_s3_express(false)
        .with_bucket_name("unused")
        .build();
    Ok(s3.map_err(no_credentials)?.credentials().clone())
}

/// Describes an error response by its code. The text is left out, because that of a wrong signature
/// repeats the session token.
fn refusal(action: &str, status: StatusCode, body: &Value) -> BrokerError {
    let code = body["__type"]
        .as_str()
        .and_then(|error_type| error_type.rsplit('#').next());
    classify(action, status, code.unwrap_or(status.as_str()))
}

/// Describes the failure of one entry of a batch like that of a whole request. `SenderFault` does
/// not blame the entry, because SQS also sets it for throttling.
pub(super) fn refusal_of_entry(action: &str, failure: &Value) -> BrokerError {
    let status = if failure["SenderFault"] == true {
        StatusCode::BAD_REQUEST
    } else {
        StatusCode::INTERNAL_SERVER_ERROR
    };
    classify(
        action,
        status,
        failure["Code"].as_str().unwrap_or("no code"),
    )
}

fn classify(action: &str, status: StatusCode, code: &str) -> BrokerError {
    let message = format!("SQS refused {action} with {code}");
    let fix = |step: &str| BrokerError::Config(format!("{message}; {step}"));
    match (status.as_u16(), code) {
        (408 | 429 | 500.., _) | (_, "OverLimit") => BrokerError::Unavailable(message),
        _ if code.contains("Throttl") => BrokerError::Unavailable(message),
        _ if status == 413 || INVALID_MESSAGE.contains(&code) => BrokerError::Rejected(message),
        (_, "QueueDoesNotExist") => fix("create the queue, or correct the URL"),
        _ if code.to_ascii_uppercase().starts_with("KMS") => {
            fix("check the queue's KMS key and its permissions")
        }
        _ => fix("check the URL, the AWS credentials, their permissions, and the clock"),
    }
}

fn failed(error: reqwest::Error) -> BrokerError {
    let message = format!("cannot reach SQS: {}", webhook::unavailable(error));
    if message.contains("invalid peer certificate") {
        let step = "correct the host name, or install its CA certificate";
        return BrokerError::Config(format!("{message}; {step}"));
    }
    BrokerError::Unavailable(message)
}

fn no_credentials(reason: impl std::fmt::Display) -> BrokerError {
    BrokerError::Config(format!(
        "cannot get AWS credentials: {reason}; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the server an IAM role"
    ))
}

pub(super) fn not_sqs() -> BrokerError {
    BrokerError::Config("the response is not from SQS; correct the URL".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_region_of_the_host_wins_over_that_of_the_environment() {
        let variables = [("AWS_REGION".to_owned(), "other".to_owned())];
        for (host, expected) in [
            ("sqs.eu-west-1.amazonaws.com", "eu-west-1"),
            ("vpce-1.sqs.cn-north-1.vpce.amazonaws.com.cn", "cn-north-1"),
            ("sqs.example.com", "other"),
        ] {
            let queue = Url::parse(&format!("https://{host}/1/queue")).unwrap();
            assert_eq!(region(&queue, &variables), Some(expected));
        }
    }
}
