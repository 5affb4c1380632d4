#![no_main]
//! No OTLP request, and no file of Jaeger or Tempo, causes a panic in the decoder, the window or
//! the runbook.

use libfuzzer_sys::fuzz_target;
use stanchion_incident::ingest::otlp::{Encoding, Signal, read_json};
use stanchion_incident::{Question, Slo, Window, WindowConfig, investigate};

fuzz_target!(|bytes: &[u8]| {
    let mut window = Window::new(WindowConfig::default());
    let mut batch = Default::default();
    drop(read_json(bytes, &mut batch));
    window.add(batch);
    for signal in Signal::ALL {
        for encoding in [Encoding::Protobuf, Encoding::Json] {
            window.add(encoding.decode(signal, bytes).unwrap_or_default());
        }
    }
    let question = Question {
        endpoint: None,
        baseline: 0..1 << 40,
        incident: 1 << 40..1 << 55,
        is_searched: false,
    };
    drop(investigate(&window, &question, Slo::default()));
});
