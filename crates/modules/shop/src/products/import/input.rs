//! Recognizes the format of an input, and checks its options.

use std::fs::File;
use std::io::{self, Cursor, ErrorKind};
use std::path::PathBuf;

use futures_util::StreamExt as _;
use stanchion_importer::shop_file::{
    self, DETECT_BYTES, Format, Inventory, Reader, Sheet, ShopFileError,
};
use stanchion_importer::{ImportFailure, ImportOptions};
use stanchion_kernel::Timestamp;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio_util::io::ReaderStream;

use super::CHUNK_BYTES;
use crate::ShopError;
use crate::products::shop_files::{AdmittedFile, ShopFileQueue, Turn};

/// Largest size of a shop file that is copied to a temporary file. `http.max_streams` bounds their number.
const MAX_SPOOLED_BYTES: u64 = 256 << 20;

type Stream = Box<dyn AsyncRead + Send + Unpin>;

/// The input of an import, before its format is known.
pub struct ImportInput {
    /// Its bytes.
    pub stream: Stream,
    /// The regular file that `stream` reads, if there is one. Otherwise a shop file is copied, because it is read twice.
    pub file: Option<File>,
    /// Directory for that copy.
    pub directory: PathBuf,
    /// Queue in which a shop file waits for the earlier ones.
    pub queue: ShopFileQueue,
    /// The shop's currency, if it has one.
    pub shop_currency: Option<String>,
    /// Name of the location in an inventory export that is `default` here.
    pub default_location: Option<String>,
    /// Whether the caller may change the stock of existing variants. Otherwise a row fails if it would do so as a side effect.
    pub can_write_stock: bool,
    /// Further options.
    pub options: ImportOptions,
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

impl Source {
    /// Reads a CSV file once. It blocks.
    fn open(
        (file, turn): (AdmittedFile, Turn),
        format: Option<Format>,
        (currency, default_location): (Option<String>, Option<String>),
        now: Timestamp,
    ) -> Result<Self, ShopFileError> {
        Ok(match (format, currency) {
            (Some(Format::Stanchion), _) => Self::Sheet(Box::new(Sheet::open(file)?), turn),
            (Some(Format::Shopify | Format::WooCommerce), Some(currency)) => {
                let reader = Reader::open(file, &shop_file::Options { currency, now })?;
                Self::ShopFile(Box::new(reader), turn)
            }
            _ => Self::Inventory(Box::new(Inventory::open(file)?), default_location),
        })
    }
}

impl Import {
    /// Recognizes the format of an input, and checks a shop file completely. It needs no database.
    ///
    /// # Errors
    /// [`ImportFailure::Options`] or [`ImportFailure::Input`].
    pub async fn open(mut input: ImportInput, now: Timestamp) -> Result<Self, ImportFailure> {
        let start = read_start(&mut input.stream).await?;
        let format = shop_file::detect(&start).map_err(io::Error::from)?;
        let options = input.options;
        let can_write_stock = input.can_write_stock;
        let stream = Cursor::new(start).chain(input.stream);
        let refuse = |reason: &str| Err(ImportFailure::Options(reason.to_owned()));
        let currency = options.currency_for(input.shop_currency)?;
        match format {
            _ if input.default_location.is_some() && format != Some(Format::ShopifyInventory) => {
                return refuse(
                    "the default location option applies only to a Shopify inventory export: leave it out",
                );
            }
            None if !options.set_stock => {
                let source = Source::Lines(Box::new(stream));
                return Ok(Self {
                    source,
                    can_write_stock,
                    options,
                });
            }
            None => {
                return refuse(
                    "the option to set the stock applies only to CSV, but this is NDJSON: leave it out",
                );
            }
            _ if options.replace || options.allow_duplicates => {
                return refuse(
                    "the options to replace products and to allow duplicates apply only to NDJSON, but this is CSV: leave them out",
                );
            }
            Some(Format::Shopify | Format::WooCommerce) if currency.is_none() => {
                return refuse(
                    "the shop has no currency yet, and this export does not name one: add it, as in `--currency EUR` or `?currency=EUR`",
                );
            }
            Some(_) => {}
        }
        let file = match input.file {
            Some(file) => file,
            None => spool(stream, input.directory).await?,
        };
        let turn = input.queue.wait().await;
        let file = AdmittedFile::new(file, &turn);
        let open = move || {
            Source::open(
                (file, turn),
                format,
                (currency, input.default_location),
                now,
            )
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

/// Reads enough to recognize CSV. It stops early for other input, because a client can wait for the response to its first line.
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

/// Copies a stream to a file without a name, which not even a killed process leaves behind.
async fn spool(stream: impl AsyncRead + Unpin, directory: PathBuf) -> io::Result<File> {
    let of_disk = |error| io::Error::other(ShopError::File(error));
    let file = std::fs::create_dir_all(&directory).and_then(|()| tempfile::tempfile_in(directory));
    let mut file = tokio::fs::File::from_std(file.map_err(of_disk)?);
    let mut chunks = ReaderStream::with_capacity(stream, CHUNK_BYTES);
    let mut bytes = 0;
    while let Some(chunk) = chunks.next().await.transpose()? {
        bytes += chunk.len() as u64;
        if bytes > MAX_SPOOLED_BYTES {
            let reason = "it is CSV with more than 256 MiB: give its path to `stanchion import`";
            return Err(io::Error::new(ErrorKind::FileTooLarge, reason));
        }
        file.write_all(&chunk).await.map_err(of_disk)?;
    }
    file.flush().await.map_err(of_disk)?;
    Ok(file.into_std().await)
}
