#![no_main]
//! In each format, a message is rejected or becomes valid jobs with the kind and the queue of its
//! source.

use libfuzzer_sys::fuzz_target;
use serde_json::json;
use stanchion_brokers::Message;
use stanchion_events::Decoder;
use stanchion_kernel::{Clock, Entropy, Ids, Timestamp};

fuzz_target!(|bytes: &[u8]| {
    let ids = Ids::new(Clock::system(), Entropy::system());
    let message = Message {
        body: bytes.to_vec().into(),
        ..Message::default()
    };
    let import = ("image.import", "images");
    for (section, allowed) in [
        (json!({"kinds": ["a"], "queue": "q"}), ("a", "q")),
        (json!({"format": "json", "kind": "image.import"}), import),
        (json!({"format": "s3"}), import),
    ] {
        let section = serde_json::from_value(section).expect("a section");
        let kinds = stanchion::modules::job_kinds();
        let decoder =
            Decoder::new("source", &section, Some("s3://b/in"), kinds).expect("valid settings");
        let jobs = decoder.decode(&message, &ids, Timestamp::default());
        for job in jobs.unwrap_or_default() {
            // The source would retry the commit of an invalid job forever.
            assert_eq!(job.check(), Ok(()));
            assert_eq!((job.kind.as_str(), job.queue.as_str()), allowed);
        }
    }
});
