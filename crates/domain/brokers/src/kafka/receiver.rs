//! A member of a consumer group.
//!
//! The client needs help in three cases. It retries failed fetches forever without returning an
//! error. It keeps its position and its assignment when the topic changes. And it moves an offset
//! beyond the end of a partition to that end, which skips messages.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use krafka::admin::{
    AdminClient, ListConsumerGroupOffsetsOptions, ListOffsetsOptions, OffsetSpec, TopicDescription,
};
use krafka::consumer::{
    AutoOffsetReset, Consumer, ConsumerRebalanceListener, IsolationLevel, OffsetAndMetadata,
    PartitionAssignmentStrategy, TopicPartition,
};
use krafka::error::ErrorCode;
use krafka::{CloseOptions, ConsumerRecord, Kafka, KrafkaError};
use stanchion_kernel::Timestamp;

use super::{REQUEST_TIMEOUT, bounded, in_background};
use crate::{BrokerError, MAX_BATCH, Message, Receiver};

/// Wait of an idle `receive`. The client takes part in a rebalance only between two polls.
const POLL: Duration = Duration::from_secs(1);
/// Wait of one fetch. The client waits for all brokers, so an idle one delays the messages of the
/// others by this time.
const FETCH_WAIT: Duration = Duration::from_millis(25);
const FETCH_BYTES: i32 = 4 * 1024 * 1024;
/// Records that the client keeps of a fetch. It fetches the others again.
const BUFFERED_RECORDS: i32 = 20_000;
/// Time after which the partitions of a killed server move. By default, brokers demand at least six
/// seconds.
const SESSION_TIMEOUT: Duration = Duration::from_secs(8);
/// Time without a `receive` after which the member leaves, because it would hold up every
/// rebalance. The next `receive` joins again.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(30);
const CLOSE_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Number of empty polls in a row that may leave waiting messages unread.
const MAX_STALLED_POLLS: u32 = 10;
/// Start of the metadata of our commits, which name the topic's id.
const TAG: &str = "topic_id=";

type Offsets = HashMap<TopicPartition, i64>;

/// Where a group starts that has never committed an offset of the topic.
#[derive(Clone)]
pub(crate) enum Start {
    Earliest,
    /// The topic's id and its ends at the first connection of this process. Later connections reuse
    /// them, so that they skip nothing.
    Latest(Arc<OnceLock<(String, Offsets)>>),
}

struct KafkaReceiver {
    consumer: Arc<Consumer>,
    admin: AdminClient,
    group: String,
    topic: String,
    topic_id: String,
    partitions: Vec<TopicPartition>,
    assignment: Arc<Assignment>,
    /// Offsets at which a new group starts; empty for the earliest ones.
    start: Offsets,
    /// Offsets that the next `acknowledge` commits.
    received: Offsets,
    committed: Offsets,
    has_unacknowledged: bool,
    stalled_polls: u32,
}

#[derive(Default)]
struct Assignment {
    is_new: AtomicBool,
}

impl ConsumerRebalanceListener for Assignment {
    async fn on_partitions_assigned(&self, _: &[TopicPartition]) {
        self.is_new.store(true, Ordering::Relaxed);
    }

    async fn on_partitions_revoked(&self, _: &[TopicPartition]) {}
}

pub(super) async fn connect(
    kafka: &Kafka,
    topic: &TopicDescription,
    group: String,
    start: &Start,
) -> krafka::Result<Box<dyn Receiver>> {
    let assignment = Arc::new(Assignment::default());
    let consumer = kafka
        .consumer(&group)
        .enable_auto_commit(false)
        .auto_offset_reset(AutoOffsetReset::Earliest)
        .isolation_level(IsolationLevel::ReadCommitted)
        // With this strategy, a member gives up all its partitions in a rebalance, and does so only
        // in a poll.
        .partition_assignment_strategy(PartitionAssignmentStrategy::Range)
        .rebalance_listener(Arc::clone(&assignment))
        .session_timeout(SESSION_TIMEOUT)
        .heartbeat_interval(POLL)
        .max_poll_interval(MAX_POLL_INTERVAL)
        .max_poll_records(MAX_BATCH as i32)
        .max_buffered_records(BUFFERED_RECORDS)
        .fetch_max_bytes(FETCH_BYTES)
        .fetch_max_wait(FETCH_WAIT)
        .metrics_push(false);
    let partitions = topic.partitions.iter();
    let partitions =
        partitions.map(|partition| TopicPartition::new(&topic.name, partition.partition));
    let mut receiver = KafkaReceiver {
        consumer: Arc::new(consumer.build().await?),
        admin: kafka.admin().default_api_timeout(REQUEST_TIMEOUT),
        group,
        topic: topic.name.clone(),
        topic_id: BASE64_URL_SAFE_NO_PAD.encode(topic.topic_id),
        partitions: partitions.collect(),
        assignment,
        start: Offsets::new(),
        received: Offsets::new(),
        committed: Offsets::new(),
        has_unacknowledged: false,
        stalled_polls: 0,
    };
    if let Start::Latest(first) = start {
        // The records of open transactions are still to come.
        let readable = ListOffsetsOptions::default().read_committed(true);
        let ends = receiver.offsets(OffsetSpec::Latest, readable).await?;
        let (topic_id, ends) = first.get_or_init(|| (receiver.topic_id.clone(), ends));
        // In a topic that was created again, all records are new.
        if *topic_id == receiver.topic_id {
            receiver.start.clone_from(ends);
        }
    }
    Ok(Box::new(receiver))
}

impl KafkaReceiver {
    async fn next_batch(&mut self) -> krafka::Result<Vec<Message>> {
        if self.consumer.subscription().await.is_empty() {
            self.consumer.subscribe([&self.topic]).await?;
        }
        let mut records = self.consumer.poll(POLL).await?;
        while self.assignment.is_new.swap(false, Ordering::Relaxed) {
            // Discard the records, because the client may have started at a wrong offset.
            let (mut offsets, is_new_group) = self.next_offsets().await?;
            if is_new_group && !self.start.is_empty() {
                // This includes the partitions of other members. From now on, one without a commit
                // is new, and is read completely.
                self.committed.clear();
                self.received.clone_from(&offsets);
                self.commit().await?;
            }
            let assigned = self.consumer.lag().await;
            offsets.retain(|partition, _| assigned.contains_key(partition));
            self.consumer.seek_many(&offsets).await?;
            self.committed.clear();
            records = self.consumer.poll(POLL).await?;
        }
        self.check_topic().await?;
        // The positions also cover the aborted records and transaction markers that follow the
        // batch.
        let positions = self.consumer.lag().await.into_iter();
        let positions = positions.filter_map(|(partition, lag)| Some((partition, lag.position?)));
        self.received = positions.collect();
        if records.is_empty() {
            // Markers would otherwise count as backlog until the next message.
            if !self.has_unacknowledged {
                self.commit().await?;
            }
            self.check_progress().await?;
        } else {
            self.has_unacknowledged = true;
            self.stalled_polls = 0;
        }
        Ok(records
            .into_iter()
            .map(|record| self.message(record))
            .collect())
    }

    fn message(&self, record: ConsumerRecord) -> Message {
        let partition = record.partition;
        let offset = record.offset;
        let millis = record.timestamp;
        Message {
            // A partition that has lost its end in a crash uses the offsets again, so the id needs
            // the time too.
            id: Some(format!("{}:{partition}:{offset}:{millis}", self.topic_id)),
            published_at: (millis >= 0)
                .then(|| Timestamp::from_micros(millis.saturating_mul(1_000))),
            traceparent: record.header_str("traceparent").map(str::to_owned),
            is_tombstone: record.value.is_none(),
            body: record.value.unwrap_or_default(),
        }
    }

    async fn commit(&mut self) -> krafka::Result<()> {
        let tag = format!("{TAG}{}", self.topic_id);
        let moved = self.received.iter();
        let moved = moved.filter(|(partition, to)| self.committed.get(partition) != Some(to));
        let moved: Vec<_> = moved
            .map(|(partition, to)| (partition, OffsetAndMetadata::with_metadata(*to, &tag)))
            .collect();
        match self.consumer.commit_offsets(moved).await {
            Ok(()) => self.committed.clone_from(&self.received),
            // The member has lost its partitions, and their next owner gets the messages again. An
            // error would make the caller reconnect, and so cause the next rebalance.
            Err(
                KrafkaError::IllegalState { .. }
                | KrafkaError::Broker {
                    code:
                        ErrorCode::RebalanceInProgress
                        | ErrorCode::IllegalGeneration
                        | ErrorCode::UnknownMemberId,
                    ..
                },
            ) => {}
            Err(error) => return Err(error),
        }
        self.has_unacknowledged = false;
        Ok(())
    }

    /// Fails if the topic has changed. It reads the description by which the client fetches, and
    /// renews it when it is too old.
    async fn check_topic(&self) -> krafka::Result<()> {
        let metadata = self.consumer.fetch_metadata(Some(&self.topic)).await?;
        let topic = metadata.topics.first();
        let topic = topic.ok_or_else(|| KrafkaError::unknown_topic(&self.topic))?;
        let is_same = BASE64_URL_SAFE_NO_PAD.encode(topic.topic_id) == self.topic_id;
        if is_same && topic.partition_count() == self.partitions.len() {
            return Ok(());
        }
        Err(KrafkaError::closed(
            "the topic has new partitions or was recreated; the next connection reads all of its partitions",
        ))
    }

    /// Fails if too many polls were empty although messages wait in this member's partitions.
    async fn check_progress(&mut self) -> krafka::Result<()> {
        let readable = ListOffsetsOptions::default().read_committed(true);
        let ends = self.offsets(OffsetSpec::Latest, readable).await?;
        let assigned = self.consumer.lag().await;
        let mut assigned = assigned.iter();
        let is_behind =
            assigned.any(|(partition, lag)| lag.position < ends.get(partition).copied());
        self.stalled_polls = if is_behind { self.stalled_polls + 1 } else { 0 };
        if self.stalled_polls > MAX_STALLED_POLLS {
            return Err(KrafkaError::timeout(
                "messages are waiting, but fetches return none; check that the user may read the topic",
            ));
        }
        Ok(())
    }

    /// Returns the offset at which the group continues in each partition. That is the first offset
    /// if the committed one is out of range or belongs to a deleted topic of the same name. Also
    /// returns whether the group is new, and so has no commit at all.
    async fn next_offsets(&self) -> krafka::Result<(Offsets, bool)> {
        let all = ListConsumerGroupOffsetsOptions::default().partitions(self.partitions.clone());
        let commits = self.admin.list_consumer_group_offsets(&self.group, all);
        let commits = commits.await?;
        // The ends are read after the commits, so that no valid commit is beyond them.
        let offsets = |which| self.offsets(which, ListOffsetsOptions::default());
        let ends = offsets(OffsetSpec::Latest).await?;
        let mut next = offsets(OffsetSpec::Earliest).await?;
        let mut wanted = Offsets::new();
        let mut is_new_group = true;
        for (partition, commit) in commits {
            let commit = commit?;
            is_new_group &= commit.offset.is_none();
            let id = commit
                .metadata
                .as_ref()
                .and_then(|metadata| metadata.strip_prefix(TAG));
            let offset = commit
                .offset
                .filter(|_| id.is_none_or(|id| id == self.topic_id));
            wanted.extend(offset.map(|offset| (partition, offset)));
        }
        for (partition, offset) in if is_new_group { &self.start } else { &wanted } {
            if let Some(next) = next.get_mut(partition)
                && ends.get(partition).is_some_and(|end| offset <= end)
            {
                *next = (*offset).max(*next);
            }
        }
        Ok((next, is_new_group))
    }

    async fn offsets(
        &self,
        which: OffsetSpec,
        options: ListOffsetsOptions,
    ) -> krafka::Result<Offsets> {
        let all: Vec<_> = self
            .partitions
            .iter()
            .map(|partition| (partition.clone(), which))
            .collect();
        let listed = self.admin.list_offsets(all, options).await?.into_iter();
        listed
            .map(|(partition, listed)| Ok((partition, listed?.offset)))
            .collect()
    }

    /// Leaves the group without a commit.
    fn leave(&self) -> impl Future<Output = ()> + use<> {
        let consumer = Arc::clone(&self.consumer);
        let options = CloseOptions::new();
        async move {
            let _expires_by_itself = consumer.close_with(options.timeout(CLOSE_TIMEOUT)).await;
        }
    }
}

#[async_trait]
impl Receiver for KafkaReceiver {
    async fn receive(&mut self) -> Result<Vec<Message>, BrokerError> {
        bounded("receive from Kafka", self.next_batch()).await
    }

    async fn acknowledge(&mut self) -> Result<(), BrokerError> {
        bounded("commit offsets to Kafka", self.commit()).await
    }

    async fn backlog(&mut self) -> Result<u64, BrokerError> {
        bounded("read the backlog from Kafka", async {
            self.check_topic().await?;
            let (next, _) = self.next_offsets().await?;
            let ends = self.offsets(OffsetSpec::Latest, ListOffsetsOptions::default());
            let waiting = ends.await?.values().sum::<i64>() - next.values().sum::<i64>();
            Ok(u64::try_from(waiting).unwrap_or_default())
        })
        .await
    }

    async fn close(self: Box<Self>) {
        self.leave().await;
    }
}

impl Drop for KafkaReceiver {
    fn drop(&mut self) {
        in_background(self.leave());
    }
}
