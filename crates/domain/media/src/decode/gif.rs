use gif::{ColorOutput, DecodeOptions, Decoder, DecodingError};

use super::Decoded;
use crate::raster::Downscaler;
use crate::{Channels, Format, ImageInfo, MediaError};

/// Decodes the first frame onto a transparent canvas and scales it down.
pub(super) fn decode(
    bytes: &[u8],
    probed: &ImageInfo,
    divisor: u32,
) -> Result<Decoded, MediaError> {
    let mut options = DecodeOptions::new();
    options.set_color_output(ColorOutput::Indexed);
    let mut decoder = options.read_info(bytes).map_err(decode_error)?;
    let frame = decoder.next_frame_info().map_err(decode_error)?;
    let Some(frame) = frame else {
        return Err(MediaError::malformed(Format::Gif, "it has no frame"));
    };
    let place = Place {
        left: frame.left.into(),
        top: frame.top.into(),
        width: frame.width.into(),
        height: frame.height.into(),
    };
    let transparent = frame.transparent;
    let mut indices = vec![0; place.width * place.height];
    decoder
        .read_into_buffer(&mut indices)
        .map_err(decode_error)?;
    let palette = colors(&decoder, transparent)?;
    let mut downscaler = Downscaler::new(probed.stored(), divisor, Channels::Rgba);
    let mut row = vec![0; probed.width as usize * 4];
    for y in 0..probed.height as usize {
        place.write_row(&mut row, y, &indices, &palette);
        downscaler.push(&row);
    }
    let raster = downscaler.finish(Format::Gif)?;
    let profile = decoder.icc_profile().map(<[u8]>::to_vec);
    Ok(Decoded { raster, profile })
}

/// Position and size of the frame on the canvas.
struct Place {
    left: usize,
    top: usize,
    width: usize,
    height: usize,
}

impl Place {
    /// Writes row `y` of the canvas.
    fn write_row(&self, row: &mut [u8], y: usize, indices: &[u8], palette: &[[u8; 4]; 256]) {
        row.fill(0);
        let line = y.checked_sub(self.top).filter(|&line| line < self.height);
        let Some(line) = line else { return };
        let indices = &indices[line * self.width..][..self.width];
        let pixels = row.chunks_exact_mut(4).skip(self.left);
        for (pixel, &index) in pixels.zip(indices) {
            pixel.copy_from_slice(&palette[usize::from(index)]);
        }
    }
}

/// Returns the color of each index. An index without an entry in the palette is black.
fn colors(decoder: &Decoder<&[u8]>, transparent: Option<u8>) -> Result<[[u8; 4]; 256], MediaError> {
    let mut colors = [[0, 0, 0, 255]; 256];
    let (table, _) = decoder.palette().map_err(decode_error)?.as_chunks::<3>();
    for (color, &[red, green, blue]) in colors.iter_mut().zip(table) {
        *color = [red, green, blue, 255];
    }
    if let Some(index) = transparent {
        colors[usize::from(index)] = [0; 4];
    }
    Ok(colors)
}

fn decode_error(error: DecodingError) -> MediaError {
    match error {
        DecodingError::UnexpectedEof => MediaError::Truncated {
            format: Format::Gif,
        },
        error => MediaError::malformed(Format::Gif, error),
    }
}
