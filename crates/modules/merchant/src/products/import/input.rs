//! Recognizes the format of an input, and checks its options.

use std::fs::File;
use std::io::{self, Cursor, ErrorKind};
use std::path::{Path, PathBuf};

use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use stanchion_importer::shop_file::{
    self, DETECT_BYTES, Format, Inventory, Mapping, Reader, Sheet, ShopFileError,
};
use stanchion_importer::{ImportFailure, ImportOptions};
use stanchion_kernel::Timestamp;
use stanchion_shop::ShopError;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio_util::io::ReaderStream;

use super::CHUNK_BYTES;
use crate::products::shop_files::{AdmittedFile, ShopFileQueue, Turn};

/// Largest number of files in an import.
const MAX_FILES: usize = 50;

type Stream = Box<dyn AsyncRead + Send + Unpin>;

/// One file of an import.
pub struct ImportFile {
    /// Its bytes.
    pub stream: Stream,
    /// The regular file that `stream` reads, if there is one. Otherwise a shop file is copied,
    /// because it is read twice.
    pub file: Option<File>,
}

impl ImportFile {
    /// Creates a file that can be read only once.
    pub fn streamed(stream: impl AsyncRead + Send + Unpin + 'static) -> Self {
        Self {
            stream: Box::new(stream),
            file: None,
        }
    }
}

/// The input of an import, before its format is known.
pub struct ImportInput {
    /// Its first file.
    pub first: ImportFile,
    /// The other files, if there can be any. Each is requested once the one before it has been
    /// read.
    pub further: Option<BoxStream<'static, io::Result<ImportFile>>>,
    /// How to read CSV.
    pub mapping: Mapping,
    /// Directory for the copies of streamed CSV.
    pub directory: PathBuf,
    /// Queue in which a shop file waits for the earlier ones.
    pub queue: ShopFileQueue,
    /// The shop's currency, if it has one.
    pub shop_currency: Option<String>,
    /// Name of the location in an inventory export that is `default` here.
    pub default_location: Option<String>,
    /// Whether the caller may change the stock of existing variants. Otherwise a row fails if it
    /// would do so as a side effect.
    pub can_write_stock: bool,
    /// Further options.
    pub options: ImportOptions,
}

impl ImportInput {
    /// Explains why the options do not fit a format, where `None` is NDJSON.
    fn conflict(&self, format: Option<Format>, has_currency: bool) -> Option<&'static str> {
        let options = &self.options;
        Some(match format {
            _ if self.default_location.is_some() && format != Some(Format::ShopifyInventory) => {
                "the default location option applies only to a Shopify inventory export: leave it out"
            }
            _ if options.withdraw && !options.complete => {
                "only complete files can withdraw products: add the option `complete`"
            }
            None | Some(Format::ShopifyInventory) if options.complete => {
                "only CSV with products can be declared complete: leave that option out"
            }
            None if options.set_stock => {
                "the option to set the stock applies only to CSV, but this is NDJSON: leave it out"
            }
            None if self.mapping != Mapping::default() => {
                "a format and a mapping apply only to CSV, but this is NDJSON: leave them out"
            }
            None if self.further.is_some() => {
                "several files and forms must be CSV, but this is NDJSON: import it by itself"
            }
            Some(_) if options.replace || options.allow_duplicates => {
                "the options to replace products and to allow duplicates apply only to NDJSON, but this is CSV: leave them out"
            }
            Some(Format::Shopify | Format::WooCommerce) if !has_currency => {
                "the shop has no currency yet, and this export does not name one: add it, as in `--currency EUR` or `?currency=EUR`"
            }
            _ => return None,
        })
    }
}

/// An input whose options fit its format.
pub struct Import {
    pub(super) source: Source,
    pub(super) can_write_stock: bool,
    pub(super) options: ImportOptions,
}

pub(super) enum Source {
    Lines(Stream),
    ShopFile(Box<Reader<AdmittedFile>>, Turn),
    Sheet(Box<Sheet<AdmittedFile>>, Turn),
    /// An inventory export with the name of the default location.
    Inventory(Box<Inventory<AdmittedFile>>, Option<String>),
}

impl Import {
    /// Largest size of the CSV that an import copies to temporary files. `http.max_streams` bounds
    /// the number of imports.
    pub(crate) const MAX_SPOOLED_BYTES: u64 = 256 << 20;

    /// Recognizes the format of an input, and checks a shop file completely. It needs no database.
    ///
    /// # Errors
    /// [`ImportFailure::Options`] or [`ImportFailure::Input`].
    pub async fn open(mut input: ImportInput, now: Timestamp) -> Result<Self, ImportFailure> {
        let start = read_start(&mut input.first.stream).await?;
        let format = shop_file::detect(&start, &input.mapping).map_err(io::Error::from)?;
        let currency = input.options.currency_for(input.shop_currency.take())?;
        if let Some(reason) = input.conflict(format, currency.is_some()) {
            return Err(ImportFailure::Options(reason.to_owned()));
        }
        let ImportInput {
            mut first,
            mapping,
            default_location,
            can_write_stock,
            options,
            ..
        } = input;
        first.stream = Box::new(Cursor::new(start).chain(first.stream));
        let Some(format) = format else {
            let source = Source::Lines(first.stream);
            return Ok(Self {
                source,
                can_write_stock,
                options,
            });
        };
        let mut room = Self::MAX_SPOOLED_BYTES;
        let mut files = vec![spool(first, &input.directory, &mut room).await?];
        while let Some(further) = &mut input.further
            && let Some(next) = further.next().await.transpose()?
        {
            if files.len() == MAX_FILES {
                return Err(ImportFailure::Options(format!(
                    "an import has at most {MAX_FILES} files"
                )));
            }
            files.push(spool(next, &input.directory, &mut room).await?);
        }
        let turn = input.queue.wait().await;
        let open = move || -> Result<Source, ShopFileError> {
            let files = files
                .into_iter()
                .map(|file| AdmittedFile::new(file, &turn))
                .collect();
            Ok(match (format, currency) {
                (Format::Stanchion, _) => {
                    Source::Sheet(Box::new(Sheet::open(files, &mapping)?), turn)
                }
                (Format::Shopify | Format::WooCommerce, Some(currency)) => {
                    let reader =
                        Reader::open(files, &mapping, &shop_file::Options { currency, now })?;
                    Source::ShopFile(Box::new(reader), turn)
                }
                _ => Source::Inventory(
                    Box::new(Inventory::open(files, &mapping)?),
                    default_location,
                ),
            })
        };
        let opened = tokio::task::spawn_blocking(open).await;
        let source = opened.map_err(io::Error::other)?.map_err(io::Error::from)?;
        Ok(Self {
            source,
            can_write_stock,
            options,
        })
    }

    /// Whether the import can change the quantities of existing variants.
    pub fn changes_stock(&self) -> bool {
        self.options.set_stock || matches!(self.source, Source::Inventory(..))
    }

    /// Whether the input is read while it is imported, so that its position shows the progress.
    pub fn is_streamed(&self) -> bool {
        matches!(self.source, Source::Lines(_))
    }
}

/// Reads enough to recognize CSV. It stops early for other input, because a client can wait for the
/// response to its first line.
async fn read_start(stream: &mut Stream) -> io::Result<Vec<u8>> {
    let mut start = Vec::with_capacity(DETECT_BYTES);
    while start.len() < DETECT_BYTES && stream.read_buf(&mut start).await? > 0 {
        let text = start.trim_ascii_start();
        let end = text.iter().position(|byte| *byte == b'\n');
        let is_one_column = |end| !text[..end].iter().any(|byte| b",;\t".contains(byte));
        if text.starts_with(b"{") || end.is_some_and(is_one_column) {
            break;
        }
    }
    Ok(start)
}

/// Copies a stream to a file without a name, which not even a killed process leaves behind. The
/// copy takes its size from `room`.
pub(crate) async fn spool(
    ImportFile { stream, file }: ImportFile,
    directory: &Path,
    room: &mut u64,
) -> io::Result<File> {
    if let Some(regular) = file {
        return Ok(regular);
    }
    let of_disk = |error| io::Error::other(ShopError::File(error));
    let file = std::fs::create_dir_all(directory).and_then(|()| tempfile::tempfile_in(directory));
    let mut file = tokio::fs::File::from_std(file.map_err(of_disk)?);
    let mut chunks = ReaderStream::with_capacity(stream, CHUNK_BYTES);
    while let Some(chunk) = chunks.next().await.transpose()? {
        let bytes = chunk.len() as u64;
        if bytes > *room {
            let reason = "it is CSV with more than 256 MiB: give its path to `stanchion import`";
            return Err(io::Error::new(ErrorKind::FileTooLarge, reason));
        }
        *room -= bytes;
        file.write_all(&chunk).await.map_err(of_disk)?;
    }
    file.flush().await.map_err(of_disk)?;
    Ok(file.into_std().await)
}
