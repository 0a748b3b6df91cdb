//! Reads a request's body, and decompresses it if it is compressed.

use std::borrow::Cow;
use std::io::Read;

use adapters::Request;
use adapters::problem::Problem;
use flate2::read::{MultiGzDecoder, ZlibDecoder};
use http::header::CONTENT_ENCODING;
use model::input_error::InputError;

use crate::web::problems;

/// First bytes of gzip data.
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// The decompressed body. The limit applies before and after the decompression.
///
/// # Errors
/// The body is too large, or cannot be decompressed.
pub fn unpacked(request: &Request, bytes_max: usize) -> Result<Cow<'_, [u8]>, Problem> {
    let packed = request.body().as_slice();
    if packed.len() > bytes_max {
        return Err(problems::too_large(Some(packed.len()), bytes_max));
    }
    let named = request.headers().get(CONTENT_ENCODING).and_then(|value| value.to_str().ok()).unwrap_or_default().trim().to_lowercase();
    // Reads one byte more than allowed, to detect a body that is too large: a small body can decompress to any size.
    let limit = bytes_max as u64 + 1;
    let mut body = Vec::new();
    let read = match named.as_str() {
        // Some clients compress without the header, and some proxies decompress but keep the header.
        _ if packed.starts_with(&GZIP) => MultiGzDecoder::new(packed).take(limit).read_to_end(&mut body),
        "deflate" if !packed.starts_with(b"{") => ZlibDecoder::new(packed).take(limit).read_to_end(&mut body),
        "" | "identity" | "gzip" | "x-gzip" | "deflate" => return Ok(Cow::Borrowed(packed)),
        other => {
            return Err(problems::invalid(vec![InputError::invalid(
                "Content-Encoding",
                format!("the body has the Content-Encoding {other:.40}; send it without compression, or compressed with gzip"),
            )]));
        }
    };
    match read {
        Ok(_) if body.len() > bytes_max => Err(problems::too_large(None, bytes_max)),
        Ok(_) => Ok(Cow::Owned(body)),
        Err(why) => Err(problems::invalid(vec![InputError::general(format!(
            "the compressed body cannot be read: {why}; send it again, or without compression"
        ))])),
    }
}
