/// The person or program that made a change.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Author {
    /// Stable id that starts with the author's kind: `person:ID`, `key:ID` or `token:SUBJECT`.
    pub id: String,
    /// Name to show, as it was at the time of the change.
    pub name: String,
}

impl Author {
    /// Returns the start of the id, such as `person`.
    pub fn kind(&self) -> &str {
        self.id.split(':').next().unwrap_or_default()
    }
}
