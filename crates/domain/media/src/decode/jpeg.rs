use std::cell::OnceCell;
use std::io::ErrorKind;

use jpeg_decoder::{Decoder, Error, PixelFormat};
use rayon::{ThreadPool, ThreadPoolBuilder};

use super::Decoded;
use crate::raster::Raster;
use crate::{Channels, Format, ImageInfo, JpegCodec, MediaError, Size, probe, scale};

/// Decodes at a divisor of 1, 2, 4 or 8.
pub(super) fn decode(
    bytes: &[u8],
    probed: &ImageInfo,
    divisor: u32,
    codec: JpegCodec,
) -> Result<Decoded, MediaError> {
    let mut decoder = Decoder::new(bytes);
    match codec {
        #[cfg(feature = "turbojpeg")]
        JpegCodec::Turbojpeg if probed.channels != Channels::Cmyk => {
            match super::turbojpeg::decode(bytes, probed, divisor) {
                Ok(raster) => {
                    decoder.read_info().map_err(decode_error)?;
                    let profile = decoder.icc_profile();
                    return Ok(Decoded { raster, profile });
                }
                // libjpeg-turbo also fails for warnings, such as stray bytes. Unless pixels are
                // missing, the other decoder decides.
                Err(MediaError::Malformed { reason, .. })
                    if !reason.to_lowercase().contains("premature end") => {}
                Err(error) => return Err(error),
            }
        }
        _ => {}
    }
    let size = set_scale(&mut decoder, probed, divisor)?;
    if probed.channels == Channels::Rgb
        && let Some(transform) = probe::color_transform(bytes)
    {
        decoder.set_color_transform(transform);
    }
    // The decoder takes inks as inverted, with and without the marker of Adobe.
    let pixels = on_one_thread(|| decoder.decode())?.map_err(decode_error)?;
    let channels = match decoder.info().map(|info| info.pixel_format) {
        Some(PixelFormat::L8) => Channels::Gray,
        Some(PixelFormat::RGB24) => Channels::Rgb,
        Some(PixelFormat::CMYK32) => Channels::Cmyk,
        _ => return Err(MediaError::unsupported(Format::Jpeg, "16 bits a channel")),
    };
    let raster = Raster::new(size, channels, pixels)
        .ok_or_else(|| MediaError::malformed(Format::Jpeg, "its pixels do not match its size"))?;
    let profile = decoder.icc_profile();
    Ok(Decoded { raster, profile })
}

fn set_scale(
    decoder: &mut Decoder<&[u8]>,
    probed: &ImageInfo,
    divisor: u32,
) -> Result<Size, MediaError> {
    let wanted = scale::scaled(probed.stored(), divisor);
    let width = u16::try_from(wanted.width)
        .map_err(|_long| MediaError::malformed(Format::Jpeg, "a side is too long"))?;
    // The decoder chooses the smallest scale at which the width or the height reaches its requested
    // value. Only the width matters here, so the requested height is out of reach.
    let (width, height) = decoder.scale(width, u16::MAX).map_err(decode_error)?;
    Ok(Size {
        width: width.into(),
        height: height.into(),
    })
}

thread_local! {
    /// Pool with one thread, reused because a new thread for each image is slow.
    static POOL: OnceCell<ThreadPool> = const { OnceCell::new() };
}

/// Limits the decoder to one thread. With more threads its queue of rows has no bound.
fn on_one_thread<T: Send>(work: impl FnOnce() -> T + Send) -> Result<T, MediaError> {
    POOL.with(|pool| match pool.get() {
        Some(pool) => Ok(pool.install(work)),
        None => {
            let built = ThreadPoolBuilder::new().num_threads(1).build();
            let built = built.map_err(MediaError::failed)?;
            Ok(pool.get_or_init(|| built).install(work))
        }
    })
}

fn decode_error(error: Error) -> MediaError {
    let format = Format::Jpeg;
    match error {
        Error::Io(error) if error.kind() == ErrorKind::UnexpectedEof => {
            MediaError::Truncated { format }
        }
        Error::Unsupported(feature) => MediaError::unsupported(format, format_args!("{feature:?}")),
        Error::Format(reason) => MediaError::malformed(format, reason),
        error => MediaError::malformed(format, error),
    }
}
