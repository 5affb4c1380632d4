//! Changes of an index.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use stanchion_kernel::Uuid;
use tantivy::indexer::{IndexWriterOptions, LogMergePolicy, NoMergePolicy, UserOperation};
use tantivy::schema::Value as _;
use tantivy::{
    Directory as _, Index, IndexReader, IndexSettings, IndexWriter, ReloadPolicy, TantivyDocument,
    TantivyError,
};

use crate::directory::Location;
use crate::model::{Product, SearchError};
use crate::rules::Rule;
use crate::schema::{FIELDS, FORMAT, SharedTexts, Tag, documents, hash, id_text, value_key};
use crate::snapshot::Snapshot;
use crate::terms::{Analyzer, Synonyms};

/// Memory for documents, in bytes. When it is used up, they are written as a segment.
const BUFFER_BYTES: usize = 32 << 20;
/// Size of the added documents, in bytes, at which the writer waits until they are indexed. tantivy
/// bounds only the number of products in its queue, which can then take gigabytes.
const MAX_QUEUED_BYTES: usize = 64 << 20;
/// Memory that tantivy allocates for an empty document, in bytes.
const DOCUMENT_BYTES: usize = 1_024;
/// Size of a block of items, in bytes. Reading one item copies its whole block.
const BLOCK_BYTES: usize = 2_048;

/// The only writer of an index. Its methods block, and [`Writer::commit`] takes some milliseconds,
/// or seconds after a large build.
///
/// After an error it must be dropped, and the index must be built again.
pub struct Writer {
    writer: IndexWriter,
    reader: IndexReader,
    snapshot: Snapshot,
    shared: SharedTexts,
    /// Size of the documents that were added since the queue was last known to be empty.
    queued_bytes: usize,
    /// Whether the index has no commit yet.
    is_new: bool,
}

impl std::fmt::Debug for Writer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.snapshot.fmt(f)
    }
}

impl Writer {
    /// Creates an empty index that replaces the one at `location`. Snapshots of the old index stay
    /// usable.
    pub fn create(location: &Location, analyzer: Analyzer) -> Result<Self, SearchError> {
        let settings = IndexSettings {
            docstore_blocksize: BLOCK_BYTES,
            docstore_compress_dedicated_thread: false,
            ..IndexSettings::default()
        };
        let index = Index::create(location.create()?, FIELDS.schema.clone(), settings)?;
        let mut new = Self::new(&index, analyzer)?;
        // The first commit merges all segments at once.
        new.writer.set_merge_policy(Box::new(NoMergePolicy));
        new.is_new = true;
        Ok(new)
    }

    /// Opens the index at `location`, and returns it with the note from its last
    /// [commit](Writer::commit). Returns `None` if the index has no commit, or was built in another
    /// format or language, so that it must be created again.
    ///
    /// # Errors
    /// If a file is missing or damaged. All checksums are validated, because tantivy can panic on a
    /// damaged file.
    pub fn open(
        location: &Location,
        analyzer: Analyzer,
    ) -> Result<Option<(Self, String)>, SearchError> {
        let Some(directory) = location.newest()? else {
            return Ok(None);
        };
        let index = Index::open(directory)?;
        let metas = index.load_metas()?;
        let payload = metas.payload.as_deref().unwrap_or_default();
        let Some(note) = payload.strip_prefix(&format(&analyzer)) else {
            return Ok(None);
        };
        // tantivy validates only the files that it has listed as its own.
        let files = metas.list_segment_files();
        let listed = index.directory().list_managed_files();
        let is_unlisted = |file: &PathBuf| {
            !listed.contains(file) && index.directory().exists(file).unwrap_or(true)
        };
        if files.iter().any(is_unlisted) || !index.validate_checksum()?.is_empty() {
            return Err(TantivyError::InternalError("a checksum is wrong".to_owned()).into());
        }
        let mut writer = Self::new(&index, analyzer)?;
        writer.reload()?;
        // A crash can have left files with the names that the next commit uses.
        writer.writer.garbage_collect_files().wait()?;
        Ok(Some((writer, note.to_owned())))
    }

    fn new(index: &Index, analyzer: Analyzer) -> Result<Self, SearchError> {
        // One thread keeps the documents of a batch together, and merges do not reorder them.
        let options = IndexWriterOptions::builder()
            .memory_budget_per_thread(BUFFER_BYTES)
            .num_worker_threads(1)
            .num_merge_threads(1);
        let writer = index.writer_with_options(options.build())?;
        writer.set_merge_policy(Box::new(merge_policy()));
        let reader = index.reader_builder().reload_policy(ReloadPolicy::Manual);
        Ok(Self {
            writer,
            reader: reader.doc_store_cache_num_blocks(0).try_into()?,
            snapshot: Snapshot::empty(analyzer),
            shared: SharedTexts::default(),
            queued_bytes: 0,
            is_new: false,
        })
    }

    /// Adds a product with all its variants. To update a product, call [`Writer::remove`] first.
    ///
    /// # Errors
    /// If an earlier write has failed.
    pub fn add(&mut self, product: &Product) -> Result<(), SearchError> {
        let documents = documents(&self.snapshot.analyzer, &self.shared, product);
        self.queued_bytes += documents.iter().map(document_bytes).sum::<usize>();
        self.writer
            .run(documents.into_iter().map(UserOperation::Add))?;
        if self.queued_bytes >= MAX_QUEUED_BYTES {
            // This writes the queue to a segment. Dropping the prepared commit neither publishes
            // the segment nor discards it.
            self.writer.prepare_commit()?;
            self.queued_bytes = 0;
        }
        Ok(())
    }

    /// Removes a product with all its variants.
    pub fn remove(&mut self, id: Uuid) {
        self.writer.delete_term(Tag::Id.term(&id_text(id)));
    }

    /// Makes the changes visible to new snapshots. `note` is stored with the commit and returned by
    /// [`Writer::open`], so it can record a position in a change feed.
    pub fn commit(&mut self, note: &str) -> Result<(), SearchError> {
        let payload = format(&self.snapshot.analyzer) + note;
        let mut commit = self.writer.prepare_commit()?;
        commit.set_payload(&payload);
        commit.commit()?;
        self.queued_bytes = 0;
        if std::mem::take(&mut self.is_new) {
            self.finish_build()?;
        }
        self.reload()
    }

    /// Merges the segments of a new index, because a search looks up each word and each typo once
    /// for every segment.
    fn finish_build(&mut self) -> Result<(), SearchError> {
        let segments = self.writer.index().searchable_segment_ids()?;
        if segments.len() > 1 {
            self.writer.merge(&segments).wait()?;
            self.writer.garbage_collect_files().wait()?;
        }
        self.writer.set_merge_policy(Box::new(merge_policy()));
        Ok(())
    }

    /// Sets a SKU's availability, where 0 means sold out.
    ///
    /// New snapshots see it without a commit. It is kept only in memory, so set it again after
    /// opening the index; until then it is 0.
    pub fn set_availability(&mut self, sku: &str, availability: u8) {
        self.snapshot.availability.set(hash(sku), availability);
    }

    /// Replaces the popularity scores of all products, for [`Sort::Popular`](crate::Sort::Popular).
    ///
    /// New snapshots see them without a commit. They are kept only in memory, so set them again
    /// after opening the index; until then they are 0.
    pub fn set_popularity(&mut self, products: &[(Uuid, i64)]) {
        let products = products.iter().map(|(id, views)| (id.as_u128(), *views));
        self.snapshot.popularity = Arc::new(products.collect());
    }

    /// Replaces the category tree, given as a map from each category's key to its parent's.
    ///
    /// New snapshots see it without a commit. It is kept only in memory, so set it again after
    /// opening the index.
    pub fn set_parents(&mut self, parents: BTreeMap<String, String>) -> Result<(), SearchError> {
        self.snapshot.set_parents(parents)
    }

    /// Sets the searchable text of each category, by key. With the path `Men/Tops`, a search for
    /// `tops` finds the category's products. A category without a path uses its key.
    ///
    /// The paths apply to products that are added from now on. Returns the ids of committed
    /// products that were indexed with a different path, which you must remove and add again.
    pub fn set_category_paths(
        &mut self,
        paths: BTreeMap<String, String>,
    ) -> Result<BTreeSet<Uuid>, SearchError> {
        self.shared.category_paths = paths;
        self.outdated_products(&value_key("", ""))
    }

    /// Sets translations of attribute values. With `("Color", "Red", "Rouge")`, a search for
    /// `rouge` also finds red products. If a value is listed twice, the last translation wins.
    ///
    /// Call [`Writer::set_category_paths`] first. Like that method, this one returns the ids of the
    /// products to index again. It cannot detect products that were added before any translations
    /// were set, so call it before you add products.
    pub fn set_value_labels<'a>(
        &mut self,
        labels: impl IntoIterator<Item = (&'a str, &'a str, &'a str)>,
    ) -> Result<BTreeSet<Uuid>, SearchError> {
        let by_key = self.shared.value_labels.insert(BTreeMap::new());
        for (name, value, label) in labels {
            by_key.insert(value_key(name, value), label.to_owned());
        }
        self.outdated_products("")
    }

    fn outdated_products(&self, key_prefix: &str) -> Result<BTreeSet<Uuid>, SearchError> {
        let outdated = self
            .snapshot
            .with_outdated_texts(&self.shared, key_prefix)?;
        let docs = self.snapshot.docs(&outdated);
        Ok(docs.map(|doc| Uuid::from_u128(doc.row.id)).collect())
    }

    /// Replaces the rules of all categories, by category key.
    ///
    /// New snapshots see them without a commit. They are kept only in memory, so set them again
    /// after opening the index.
    pub fn set_rules(&mut self, rules: BTreeMap<String, Rule>) {
        self.snapshot.rules = Arc::new(rules);
    }

    /// Replaces the synonyms.
    ///
    /// New snapshots see them without a commit. They are kept only in memory, so set them again
    /// after opening the index.
    pub fn set_synonyms(&mut self, synonyms: Synonyms) {
        self.snapshot.analyzer.synonyms = synonyms;
    }

    /// Returns the state of the last commit, with the current availability, popularity, categories
    /// and synonyms.
    pub fn snapshot(&self) -> Snapshot {
        self.snapshot.freeze()
    }

    fn reload(&mut self) -> Result<(), SearchError> {
        self.reader.reload()?;
        self.snapshot.load(self.reader.searcher())
    }
}

/// Commits are small and frequent. By default, they would be merged into a segment of 10,000
/// documents again and again.
fn merge_policy() -> LogMergePolicy {
    let mut policy = LogMergePolicy::default();
    policy.set_min_layer_size(200);
    policy.set_level_log_size(2.0);
    policy.set_min_num_segments(4);
    policy.set_del_docs_ratio_before_merge(0.3);
    policy
}

/// Returns the approximate memory of a document.
fn document_bytes(document: &TantivyDocument) -> usize {
    let values = document.field_values();
    let texts = values.filter_map(|(_, value)| value.as_str());
    DOCUMENT_BYTES + texts.map(str::len).sum::<usize>()
}

fn format(analyzer: &Analyzer) -> String {
    format!("{FORMAT} {} ", analyzer.language().code())
}
