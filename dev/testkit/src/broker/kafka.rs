//! Kafka. Topics are created with its wire protocol, because its own tool starts a JVM:
//! <https://kafka.apache.org/protocol>.

use std::io;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::{Broker, DEADLINE, PASSWORD, USER};
use crate::{Running, eventually};

const METADATA: u8 = 3;
const CREATE_TOPICS: u8 = 19;

pub(super) async fn prepare(broker: &Broker) {
    let mut properties = include_str!("kafka.properties").to_owned();
    let mut format = vec![
        "kafka.tools.StorageTool".to_owned(),
        "format".to_owned(),
        "--cluster-id=AAAAAAAAAAAAAAAAAAAAAg".to_owned(),
        format!("--config={}/kafka.properties", broker.path().display()),
    ];
    if broker.tls {
        properties += include_str!("kafka-tls.properties");
        let user = |bits| format!("--add-scram=SCRAM-SHA-{bits}=[name={USER},password={PASSWORD}]");
        format.extend([256, 512].map(user));
    }
    broker.write("kafka.properties", &properties);
    broker.tool(format).await;
}

pub(super) async fn launch(broker: &Broker) -> Running {
    let java = broker.java("kafka").cwd(broker.path());
    let java = java.arg("-Dorg.slf4j.simpleLogger.log.kafka.server.KafkaRaftServer=info");
    let running = java.args(["kafka.Kafka", "kafka.properties"]).start();
    running.wait_for_line("Server started", DEADLINE).await;
    running
}

pub(super) async fn create(broker: &Broker, name: &str) {
    let length = u16::try_from(name.len()).expect("the name is short");
    let name = [&length.to_be_bytes(), name.as_bytes()].concat();
    let topics = 1_u32.to_be_bytes();
    let partitions = 3_u32.to_be_bytes();
    let replicas = [0, 1];
    let no_assignments_or_settings = [0; 8];
    let timeout_ms = 60_000_u32.to_be_bytes();
    let no = [0];
    let topic = [
        &name[..],
        &partitions,
        &replicas,
        &no_assignments_or_settings,
    ]
    .concat();
    // The last field means `validate_only` here, and `allow_auto_topic_creation` in the request for
    // metadata.
    let request = [&topics[..], &topic, &timeout_ms, &no].concat();
    let response = call(broker, CREATE_TOPICS, &request).await;
    let response = response.expect("Kafka responds");
    assert!(
        contains(&response, &[&name[..], &[0, 0]].concat()),
        "Kafka refuses the topic: {}",
        response.escape_ascii()
    );
    // The controller has responded, but the broker learns of the topic a moment later. This time
    // the error code 0 precedes the name.
    let request = [&topics[..], &name, &no].concat();
    eventually("the broker knows the topic", DEADLINE, || async {
        let response = call(broker, METADATA, &request).await;
        response.is_ok_and(|response| contains(&response, &[&[0, 0], &name[..]].concat()))
    })
    .await;
}

/// Sends a request in version 4, with the correlation id 0 and an empty client id.
async fn call(broker: &Broker, api: u8, body: &[u8]) -> io::Result<Vec<u8>> {
    let request = [&[0, api, 0, 4, 0, 0, 0, 0, 0, 0], body].concat();
    let length = u32::try_from(request.len()).map_err(io::Error::other)?;
    let mut stream = TcpStream::connect(("127.0.0.1", broker.admin_port)).await?;
    stream.write_u32(length).await?;
    stream.write_all(&request).await?;
    let mut response = vec![0; stream.read_u32().await? as usize];
    stream.read_exact(&mut response).await?;
    Ok(response)
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}
