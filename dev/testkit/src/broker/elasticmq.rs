use serde_json::json;

use super::{Broker, DEADLINE};
use crate::Running;
use crate::cloud::status;

pub(super) const VARIABLES: [(&str, &str); 3] = [
    ("AWS_REGION", "us-east-1"),
    ("AWS_ACCESS_KEY_ID", "test"),
    ("AWS_SECRET_ACCESS_KEY", "test"),
];

pub(super) fn prepare(broker: &Broker) {
    assert!(!broker.tls, "ElasticMQ has no TLS");
    broker.write("elasticmq.conf", include_str!("elasticmq.conf"));
}

pub(super) async fn launch(broker: &Broker) -> Running {
    let java = broker.java("elasticmq").cwd(broker.path());
    let arguments = ["-Dconfig.file=elasticmq.conf", "org.elasticmq.server.Main"];
    let running = java.args(arguments).start();
    running.wait_for_line(") started in ", DEADLINE).await;
    running
}

pub(super) async fn create(broker: &Broker, name: &str) {
    let mut body = json!({ "QueueName": name });
    if name.rsplit_once('.').is_some_and(|(_, end)| end == "fifo") {
        body["Attributes"] = json!({ "FifoQueue": "true" });
    }
    let request = format!(
        "POST / HTTP/1.1\r\nhost: 127.0.0.1\r\nx-amz-target: AmazonSQS.CreateQueue\r\ncontent-type: application/x-amz-json-1.0\r\n\
         content-length: {}\r\nconnection: close\r\n\r\n{body}",
        body.to_string().len()
    );
    let status = status(broker.server_port, &request).await;
    assert_eq!(status, Some(200), "ElasticMQ refuses the queue {name}");
}
