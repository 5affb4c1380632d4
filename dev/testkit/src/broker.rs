//! Private message brokers. The configuration templates are in `broker/`; `{name}` in them is a
//! placeholder.

mod elasticmq;
mod kafka;
mod rabbitmq;

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tempfile::TempDir;
use tokio::net::TcpStream;

use crate::installed::{find, tools};
use crate::{Certificate, Process, Proxy, Running, eventually, free_port};

const DEADLINE: Duration = Duration::from_secs(120);
const USER: &str = "stanchion";
const PASSWORD: &str = "p@ss:w/rd%?+";
const ENCODED_PASSWORD: &str = "p%40ss%3Aw%2Frd%25%3F%2B";

/// The product that a [`Broker`] runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokerKind {
    /// RabbitMQ 4.
    RabbitMq,
    /// ElasticMQ, a server with the API of Amazon SQS. It checks no signatures.
    ElasticMq,
    /// Apache Kafka 4, as one node that creates no topics by itself.
    Kafka,
}

/// Options of a [`Broker`].
#[derive(Clone, Copy, Debug, Default)]
pub struct BrokerOptions {
    /// Whether clients need TLS, a user and a password. Kafka accepts PLAIN, SCRAM-SHA-256 and
    /// SCRAM-SHA-512. Not for ElasticMQ.
    pub tls: bool,
    /// Whether all connections of clients pass [`Broker::proxy`].
    pub proxy: bool,
}

/// A private message broker. It ends when this value is dropped or when the test process ends.
#[derive(Debug)]
pub struct Broker {
    kind: BrokerKind,
    tls: bool,
    server_port: u16,
    /// Port without TLS and proxy: the internal listener of Kafka, or Erlang's port mapper `epmd`.
    admin_port: u16,
    /// Port of Kafka's controller, or of Erlang's distribution.
    cluster_port: u16,
    proxy: Option<Proxy>,
    // The processes are in front of the directory, so that they end before it is deleted.
    running: Mutex<Option<Arc<Running>>>,
    epmd: Option<Running>,
    directory: TempDir,
}

impl Broker {
    /// Starts a broker and waits until it is ready, which takes 4 to 8 s of CPU time.
    ///
    /// # Panics
    /// If the broker is not installed (the message contains the install command) or is not ready
    /// within two minutes.
    pub async fn start(kind: BrokerKind, options: BrokerOptions) -> Self {
        let server_port = free_port();
        let proxy = || Proxy::start(("127.0.0.1", server_port));
        let mut broker = Self {
            kind,
            tls: options.tls,
            server_port,
            admin_port: free_port(),
            cluster_port: free_port(),
            proxy: options.proxy.then(proxy),
            running: Mutex::new(None),
            epmd: None,
            directory: TempDir::new().expect("a temporary directory can be made"),
        };
        if options.tls {
            let tls = Certificate::for_loopback();
            broker.write("ca.pem", &tls.authority);
            broker.write("server.pem", &(tls.key + &tls.certificate));
        }
        match kind {
            BrokerKind::RabbitMq => broker.epmd = Some(rabbitmq::prepare(&broker).await),
            BrokerKind::ElasticMq => elasticmq::prepare(&broker),
            BrokerKind::Kafka => kafka::prepare(&broker).await,
        }
        broker.start_again().await;
        broker
    }

    /// Returns Stanchion's URL of a queue or topic. With TLS it has the user `stanchion`, a
    /// percent-encoded password and `ca_file`, and for Kafka `sasl=plain`.
    pub fn url(&self, name: &str) -> String {
        let host = format!("127.0.0.1:{}", self.port());
        let login = format!("{USER}:{ENCODED_PASSWORD}@{host}");
        let ca_file = format!("ca_file={}/ca.pem", self.path().display());
        match (self.kind, self.tls) {
            (BrokerKind::RabbitMq, false) => format!("amqp://guest:guest@{host}/?queue={name}"),
            (BrokerKind::RabbitMq, true) => format!("amqps://{login}/?queue={name}&{ca_file}"),
            (BrokerKind::ElasticMq, _) => format!("sqs://{host}/000000000000/{name}?tls=false"),
            (BrokerKind::Kafka, false) => format!("kafka://{host}/{name}"),
            (BrokerKind::Kafka, true) => {
                format!("kafka://{login}/{name}?tls=true&sasl=plain&{ca_file}")
            }
        }
    }

    /// Adds to a URL of this broker what a source needs to get all messages: `create=true` for
    /// RabbitMQ, and `start=earliest` for Kafka.
    pub fn for_source(&self, url: &str) -> String {
        match self.kind {
            BrokerKind::RabbitMq => format!("{url}&create=true"),
            BrokerKind::ElasticMq => url.to_owned(),
            BrokerKind::Kafka if url.contains('?') => format!("{url}&start=earliest"),
            BrokerKind::Kafka => format!("{url}?start=earliest"),
        }
    }

    /// Creates a topic with three partitions or a queue, and returns its URL. A name with `.fifo`
    /// gives a FIFO queue of SQS. For RabbitMQ it creates nothing, because a receiver with the URL
    /// from [`Broker::for_source`] declares a missing queue.
    ///
    /// # Panics
    /// If the broker refuses the name.
    pub async fn create(&self, name: &str) -> String {
        match self.kind {
            BrokerKind::RabbitMq => {}
            BrokerKind::ElasticMq => elasticmq::create(self, name).await,
            BrokerKind::Kafka => kafka::create(self, name).await,
        }
        self.url(name)
    }

    /// Returns the environment variables that a client needs: the region and the credentials for
    /// ElasticMQ.
    pub fn variables(&self) -> Vec<(String, String)> {
        let variables = elasticmq::VARIABLES.map(|(name, value)| (name.into(), value.into()));
        match self.kind {
            BrokerKind::ElasticMq => variables.into(),
            BrokerKind::RabbitMq | BrokerKind::Kafka => Vec::new(),
        }
    }

    /// Returns the port for clients, which is that of the proxy if there is one.
    pub fn port(&self) -> u16 {
        let proxy = self.proxy.as_ref();
        proxy.map_or(self.server_port, |proxy| proxy.addr().port())
    }

    /// Returns the proxy in front of the broker.
    ///
    /// # Panics
    /// Without [`BrokerOptions::proxy`].
    pub fn proxy(&self) -> &Proxy {
        self.proxy.as_ref().expect("the option `proxy` is set")
    }

    /// Returns the log since the last start.
    pub fn log(&self) -> String {
        let running = self.running();
        running.stdout() + &running.stderr()
    }

    /// Kills the broker with SIGKILL and waits until its port is closed.
    pub async fn sigkill(&self) {
        self.running().sigkill();
        let is_closed = || async { !listens(self.server_port).await };
        eventually("the broker's port is closed", DEADLINE, is_closed).await;
    }

    /// Starts the broker after [`Broker::sigkill`], with the same port and all confirmed messages.
    ///
    /// # Panics
    /// If it still runs, or is not ready within two minutes.
    pub async fn start_again(&self) {
        let has_ended = self.slot().as_ref().is_none_or(|old| old.has_ended());
        assert!(has_ended, "the broker runs already");
        let running = match self.kind {
            BrokerKind::RabbitMq => rabbitmq::launch(self).await,
            BrokerKind::ElasticMq => elasticmq::launch(self).await,
            BrokerKind::Kafka => kafka::launch(self).await,
        };
        *self.slot() = Some(Arc::new(running));
    }

    /// Pauses the broker with SIGSTOP. Its connections stay open.
    pub async fn pause(&self) {
        self.running().pause().await;
    }

    /// Continues the broker after [`Broker::pause`].
    pub async fn resume(&self) {
        let running = self.running();
        running.resume();
        let is_awake = || async { !running.is_paused() };
        eventually("the broker runs again", DEADLINE, is_awake).await;
    }

    /// Runs `rabbitmqctl`, or `java` with the broker's jars on the class path, and returns the
    /// standard output.
    ///
    /// # Panics
    /// If the tool fails or runs for more than two minutes.
    pub async fn tool(&self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> String {
        let process = match self.kind {
            BrokerKind::RabbitMq => rabbitmq::tool(self, "rabbitmqctl"),
            BrokerKind::ElasticMq => self.java("elasticmq"),
            BrokerKind::Kafka => self.java("kafka"),
        };
        let tool = process.args(arguments).start();
        let status = tool.wait(DEADLINE).await;
        let stdout = tool.stdout();
        let stderr = tool.stderr();
        assert!(status.success(), "the tool has failed:\n{stdout}{stderr}");
        stdout
    }

    /// Returns a JVM that starts quickly and leaves no files behind, with the jars of a directory
    /// of the tools.
    fn java(&self, jars: &str) -> Process {
        let java = find("java", "apt-get install default-jdk-headless");
        let Some(jars) = tools(jars) else {
            panic!(
                "this test needs the jars in $STANCHION_TOOLS/{jars}; run `cargo xtask test --all`, which installs them with Maven"
            );
        };
        let directory = self.path().display();
        Process::new(java)
            .args(["-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"])
            .args(["-XX:-UsePerfData", &format!("-Djava.io.tmpdir={directory}")])
            .arg("-Dorg.slf4j.simpleLogger.defaultLogLevel=warn")
            .arg("-cp")
            .arg(jars.join("*"))
    }

    /// Writes a file into the broker's directory, with the placeholders replaced.
    fn write(&self, name: &str, template: &str) {
        let text = template
            .replace("{directory}", &self.path().to_string_lossy())
            .replace("{client_port}", &self.port().to_string())
            .replace("{server_port}", &self.server_port.to_string())
            .replace("{admin_port}", &self.admin_port.to_string())
            .replace("{cluster_port}", &self.cluster_port.to_string())
            .replace("{user}", USER)
            .replace("{password}", PASSWORD);
        fs::write(self.path().join(name), text).expect("the broker's directory is writable");
    }

    fn path(&self) -> &Path {
        self.directory.path()
    }

    fn running(&self) -> Arc<Running> {
        self.slot().clone().expect("the broker was started")
    }

    fn slot(&self) -> MutexGuard<'_, Option<Arc<Running>>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn listens(port: u16) -> bool {
    TcpStream::connect(("127.0.0.1", port)).await.is_ok()
}
