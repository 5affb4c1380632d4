import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;

/** Kafka's own client, as the other side in the tests of kafka.rs. Arguments: HOST:PORT, and `records` or `deny`. */
public class KafkaFixtures {
    static String servers;

    public static void main(String[] arguments) throws Exception {
        servers = arguments[0];
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", servers))) {
            if (arguments[1].equals("deny")) {
                var topic = new ResourcePattern(ResourceType.TOPIC, "denied", PatternType.LITERAL);
                var writeOnly = new AccessControlEntry("User:*", "*", AclOperation.WRITE, AclPermissionType.ALLOW);
                admin.createAcls(List.of(new AclBinding(topic, writeOnly))).all().get();
                return;
            }
            var topic = new NewTopic("java", 3, (short) 1).configs(Map.of("max.message.bytes", "8000000"));
            admin.createTopics(List.of(topic, new NewTopic("aborted", 1, (short) 1))).all().get();
        }
        writeFormats();
        writeTransactions();
        printEvent();
    }

    static void writeFormats() throws Exception {
        for (var codec : List.of("gzip", "snappy", "lz4", "zstd")) {
            try (var producer = producer("compression.type", codec)) {
                for (int i = 0; i < 10; i++) producer.send(record(1, codec));
            }
        }
        try (var producer = producer("max.request.size", "8000000")) {
            producer.send(record(1, null)).get();
            producer.send(record(2, "x".repeat(5_000_000))).get();
            var record = record(1, "headers");
            record.headers().add("binary", new byte[] {-1, -2}).add("missing", null);
            record.headers().add("traceparent", "00-trace".getBytes(StandardCharsets.UTF_8));
            producer.send(record).get();
        }
    }

    /** Partition 0 and the topic `aborted` get only an aborted transaction. Partition 1 ends in a commit marker. */
    static void writeTransactions() throws Exception {
        try (var producer = producer("transactional.id", "java")) {
            producer.initTransactions();
            producer.beginTransaction();
            for (int partition = 0; partition < 3; partition++) producer.send(record(partition, "aborted")).get();
            producer.send(new ProducerRecord<>("aborted", "aborted")).get();
            producer.abortTransaction();
            producer.beginTransaction();
            producer.send(record(1, "committed"));
            producer.commitTransaction();
        }
    }

    /** Prints the key, the media type and the body of the first record in the topic `events`. */
    static void printEvent() {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(0, 1, 2).stream().map(it -> new TopicPartition("events", it)).toList());
            var record = consumer.poll(Duration.ofSeconds(60)).iterator().next();
            var type = new String(record.headers().lastHeader("content-type").value(), StandardCharsets.UTF_8);
            System.out.writeBytes((record.key() + " " + type + " " + record.value()).getBytes(StandardCharsets.UTF_8));
            System.out.flush();
        }
    }

    static Producer<String, String> producer(String name, String value) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "linger.ms", "100", name, value);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static ProducerRecord<String, String> record(int partition, String body) {
        return new ProducerRecord<>("java", partition, "key", body);
    }
}
