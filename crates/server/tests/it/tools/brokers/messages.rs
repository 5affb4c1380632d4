//! Messages of other applications become jobs.

use std::fs;

use serde_json::{Value, json};
use stanchion_testkit::{
    Broker, BrokerKind, BrokerOptions, Process, S3, TempDir, assert_contains, free_port,
    in_repository,
};

use super::node;
use crate::alerts::read;
use crate::deployment::Deployment;
use crate::process::{DEADLINE, binary_path, fail, succeed};

const CONNECTED: &str = "a source is connected";
const JOB_FORMAT: &str = "format = 'job'\nkinds = ['mail.send']";
const JSON_FORMAT: &str = "format = 'json'\nkind = 'mail.send'";

/// Starts a broker, and a server that receives from its queue or topic `orders`.
async fn start(kind: BrokerKind, format: &str) -> (Broker, Deployment) {
    let broker = Broker::start(kind, BrokerOptions::default()).await;
    let url = broker.for_source(&broker.create("orders").await);
    let config = format!("[sources.orders]\nurl = '{url}'\nqueue = 'mails'\n{format}");
    let shop = Deployment::with_variables(&config, broker.variables()).await;
    shop.server.logs(CONNECTED).await;
    (broker, shop)
}

/// Runs a producer for each order, and expects one job for each of the orders 1 and 2.
async fn produce(shop: &Deployment, orders: &[&str], producer: impl Fn(&str) -> Process) {
    for order in orders {
        assert!(succeed(producer(order)).await.starts_with("confirmed "));
    }
    expect_two_orders(shop).await;
}

async fn expect_two_orders(shop: &Deployment) {
    let has_last = |jobs: &Value| jobs.to_string().contains(r#"{"order":"2"}"#);
    let jobs = shop.until("/v1/jobs?queue=mails", has_last).await;
    let jobs = jobs["items"].as_array().expect("a list");
    let mut args: Vec<_> = jobs.iter().map(|job| job["args"].to_string()).collect();
    args.sort();
    assert_eq!(args, [r#"{"order":"1"}"#, r#"{"order":"2"}"#]);
}

#[tokio::test]
#[ignore = "needs RabbitMQ and Python"]
async fn slow_the_python_producer_creates_jobs_through_rabbitmq() {
    let (broker, shop) = start(BrokerKind::RabbitMq, JSON_FORMAT).await;
    let url = format!("amqp://guest:guest@127.0.0.1:{}", broker.port());
    let producer = |queue: &str, order: &str| {
        Process::new("python3")
            .arg(in_repository("docs/examples/brokers/rabbitmq_producer.py"))
            .args([queue, order])
            .env("AMQP_URL", &url)
            .input(json!({"order": order}).to_string().as_bytes())
    };
    produce(&shop, &["1", "1", "2"], |order| producer("orders", order)).await;
    assert_contains(&fail(producer("typo", "3")).await, "Unroutable");
}

#[tokio::test]
#[ignore = "needs ElasticMQ and Node.js"]
async fn slow_the_node_producer_creates_jobs_through_sqs() {
    let (broker, shop) = start(BrokerKind::ElasticMq, JOB_FORMAT).await;
    let endpoint = format!("http://127.0.0.1:{}", broker.port());
    let producer = |order: &str| {
        node(shop.site.path(), "sqs_producer.mjs")
            .arg(order)
            .envs(broker.variables())
            .env("AWS_ENDPOINT_URL", &endpoint)
            .env("QUEUE_URL", format!("{endpoint}/000000000000/orders"))
    };
    produce(&shop, &["1", "1", "2"], producer).await;
}

#[tokio::test]
#[ignore = "needs Kafka"]
async fn slow_the_java_producer_creates_jobs_through_kafka() {
    let format = format!("{JSON_FORMAT}\nid_field = 'order'");
    let (broker, shop) = start(BrokerKind::Kafka, &format).await;
    let tools = std::env::var("STANCHION_TOOLS").expect("Kafka was found there");
    let producer = |order: &str| {
        Process::new("java")
            .args([
                "-XX:TieredStopAtLevel=1",
                "-cp",
                &format!("{tools}/kafka/*"),
            ])
            .arg(in_repository("docs/examples/brokers/OrderProducer.java"))
            .arg(order)
            .env("KAFKA_SERVERS", format!("127.0.0.1:{}", broker.port()))
    };
    produce(&shop, &["1", "1", "2"], producer).await;
}

/// Returns whether an output is the documented one, in which `…` stands for any text within a line.
fn matches(documented: &str, output: &str) -> bool {
    let Some((start, rest)) = documented.split_once('…') else {
        return documented == output;
    };
    output.strip_prefix(start).is_some_and(|output| {
        let line = output.find('\n').unwrap_or(output.len());
        (0..=line).any(|at| output.get(at..).is_some_and(|end| matches(rest, end)))
    })
}

#[tokio::test]
#[ignore = "needs RabbitMQ and Python"]
async fn the_walk_in_the_handbook_leads_from_a_message_to_an_image() {
    let broker = Broker::start(BrokerKind::RabbitMq, BrokerOptions::default()).await;
    let address = format!("127.0.0.1:{}", free_port());
    let chapter = read("docs/brokers.md")
        .replace("127.0.0.1:5672", &format!("127.0.0.1:{}", broker.port()))
        .replace("127.0.0.1:8080", &address);
    let mut sections = chapter.split("\n## ");
    let walk = sections.find(|section| section.starts_with("From a message to an image"));
    let directory = TempDir::new().expect("a directory");
    let root = directory.path();
    std::os::unix::fs::symlink(in_repository("docs"), root.join("docs")).expect("a link");
    let binaries = binary_path().trim_end_matches("stanchion");
    let path = format!("{binaries}:{}", std::env::var("PATH").expect("a path"));
    let shell = |script: &str| {
        let bash = Process::new("bash").args(["-euo", "pipefail", "-c", script]);
        let bash = bash.cwd(root).env("PATH", &path);
        bash.env("STANCHION_SERVER__LISTEN", &address)
    };

    let mut server = None;
    let mut output = String::new();
    for block in walk.expect("the section").split("```").skip(1).step_by(2) {
        match block.split_once('\n').expect("a language") {
            ("toml", config) => fs::write(root.join("stanchion.toml"), config).expect("a file"),
            ("sh", script) if script.starts_with("stanchion serve") => {
                let server = server.insert(shell(&format!("exec {script}")).start());
                server.wait_for_line(CONNECTED, DEADLINE).await;
            }
            ("sh", script) => output = succeed(shell(script)).await,
            (_, documented) => assert!(matches(documented, &output), "{documented}{output}"),
        }
    }
    assert!(output.contains("image.import"), "the walk has ended early");
}

/// Lets a bucket notify a queue, which sends `s3:TestEvent`, and uploads a file.
const UPLOAD: &str = "
import boto3, sys
s3, sqs = boto3.client('s3', 'us-east-1'), boto3.client('sqs', 'us-east-1')
url = sqs.create_queue(QueueName='uploads')['QueueUrl']
attribute = lambda name: sqs.get_queue_attributes(QueueUrl=url, AttributeNames=[name])['Attributes'][name]
rule = {'QueueArn': attribute('QueueArn'), 'Events': ['s3:ObjectCreated:*']}
s3.put_bucket_notification_configuration(Bucket='stanchion', NotificationConfiguration={'QueueConfigurations': [rule]})
assert attribute('ApproximateNumberOfMessages') == '1'
s3.upload_file(sys.argv[1], 'stanchion', 'inbox/A-1/Grün + 50% off.jpg')
print(url.replace('http', 'sqs'), end='')
";

#[tokio::test]
#[ignore = "needs moto"]
async fn slow_a_file_in_a_bucket_becomes_an_image_through_its_own_notification() {
    let s3 = S3::start().await;
    let upload = Process::new("python3").args(["-c", UPLOAD]);
    let upload = upload.arg(in_repository("docs/images/demo-product.jpg"));
    let queue = succeed(upload.envs(s3.settings())).await;
    let inbox = s3.url("inbox");
    let config = format!(
        "media.inbox = '{inbox}'\n[sources.uploads]\nurl = '{queue}?tls=false'\nformat = 's3'"
    );
    let shop = Deployment::with_variables(&config, s3.settings()).await;
    let product = format!("/v1/products/{}", shop.product("A-1").await);
    let is_ready = |product: &Value| product["images"][0]["state"] == "ready";
    shop.until(&product, is_ready).await;
    // The test event has become neither a job nor a dead letter.
    let imports = shop.get("/v1/jobs?queue=images").await;
    assert_eq!(imports["items"].as_array().map(Vec::len), Some(1));
    assert_eq!(shop.get("/v1/jobs?state=dead").await["items"], json!([]));
}

/// Publishes to an SNS topic that a queue subscribes to with the default settings. The first order
/// is published twice.
const PUBLISH: &str = r#"
import boto3, json
sns, sqs = boto3.client('sns', 'us-east-1'), boto3.client('sqs', 'us-east-1')
url, topic = sqs.create_queue(QueueName='orders')['QueueUrl'], sns.create_topic(Name='orders')['TopicArn']
arn = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=['QueueArn'])['Attributes']['QueueArn']
sns.subscribe(TopicArn=topic, Protocol='sqs', Endpoint=arn)
for order in '112':
    sns.publish(TopicArn=topic, Message=json.dumps({'order': order}))
print(url.replace('http', 'sqs'), end='')
"#;

#[tokio::test]
#[ignore = "needs moto"]
async fn slow_a_message_from_sns_arrives_without_its_envelope() {
    let aws = S3::start().await;
    let publish = Process::new("python3").args(["-c", PUBLISH]);
    let queue = succeed(publish.envs(aws.settings())).await;
    let config = format!(
        "[sources.orders]\nurl = '{queue}?tls=false'\nqueue = 'mails'\n{JSON_FORMAT}\nid_field = 'order'"
    );
    let shop = Deployment::with_variables(&config, aws.settings()).await;
    shop.wait_for_metric(r#"outcome="duplicate"} 1"#).await;
    expect_two_orders(&shop).await;
}
