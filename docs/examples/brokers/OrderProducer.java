// Publishes an order to a Kafka topic. Stanchion turns each record into a job that has the record as its arguments.
//
//   KAFKA_SERVERS=127.0.0.1:9092 java -cp "$KAFKA_HOME/libs/*" OrderProducer.java ORDER
//
// It needs Java 17 and org.apache.kafka:kafka-clients. Stanchion needs this source:
//
//   [sources.orders]
//   url = "kafka://127.0.0.1:9092/orders?start=earliest"
//   format = "json"
//   kind = "mail.send"
//   queue = "mails"
//   id_field = "order"
//
// With `id_field`, a second run for the same order creates no second job. Without it, Stanchion recognizes a record only by its offset.

import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class OrderProducer {
    public static void main(String[] args) throws Exception {
        long order = Long.parseLong(args[0]);
        Map<String, Object> settings = Map.of(
                ProducerConfig.BOOTSTRAP_SERVERS_CONFIG, System.getenv("KAFKA_SERVERS"),
                // A record counts as written only when all in-sync replicas have it, so it survives the loss of the leader.
                ProducerConfig.ACKS_CONFIG, "all",
                // The client's own retries then write no second copy.
                ProducerConfig.ENABLE_IDEMPOTENCE_CONFIG, true);

        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            var record = new ProducerRecord<>("orders", Long.toString(order), "{\"order\":\"" + order + "\"}");
            // send() only fills a buffer. get() waits for the broker, and throws if the record was not written.
            var written = producer.send(record).get();
            System.out.println("confirmed " + written);
        }
    }
}
