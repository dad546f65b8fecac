//! The parts of SPDY/3.1 that commands in pods need: streams opened by the client, data, half-close. All API
//! servers support it for commands; the WebSocket protocol can close the input only from Kubernetes 1.30 on.
//!
//! Frames: a control frame is `1 | version (15) | type (16) | flags (8) | length (24)`, a data frame `0 | stream
//! (31) | flags (8) | length (24)`.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use flate2::{Compress, Compression, FlushCompress};
use tokio::io::{AsyncRead, AsyncReadExt};

/// Size of the header of either kind of frame.
const HEADER_BYTES: usize = 8;
/// The bit of a header's first word that is set in a control frame.
const CONTROL_BIT: u32 = 0x8000_0000;
/// The frame's type in the first word of a control frame.
const TYPE_MASK: u32 = 0xffff;
/// A stream's ID has 31 bits.
const STREAM_ID_MASK: u32 = 0x7fff_ffff;
/// A header's second word has the payload's length in this many low bits, and the flags above them.
const LENGTH_BITS: u32 = 24;
const LENGTH_MASK: u32 = (1 << LENGTH_BITS) - 1;
/// The first two bytes of a control frame: the control bit and version 3.
const CONTROL_VERSION_3: u16 = 0x8003;
/// A stream that we open belongs to no other stream.
const NO_ASSOCIATED_STREAM: u32 = 0;
/// The highest priority, and no slot of a client certificate.
const PRIORITY_AND_SLOT: u16 = 0;
/// Room for what zlib adds to a short header block. `compress_vec` fills a vector's capacity, and never grows it.
const COMPRESSION_OVERHEAD_BYTES: usize = 64;

// The types of control frames.
const SYN_STREAM: u16 = 1;
const RST_STREAM: u16 = 3;
const PING: u16 = 6;
const GOAWAY: u16 = 7;

/// Flag of the last frame that a side sends on a stream.
const FIN: u8 = 1;
/// Maximum payload of a frame that we send, in bytes.
pub(crate) const CHUNK: usize = 32 * 1024;
/// Maximum payload of a frame that we receive, in bytes.
const MAX_FRAME_BYTES: usize = 1 << LENGTH_BITS;

/// A received frame.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Frame {
    /// Bytes of a stream; `fin` marks the last ones.
    Data { stream: u32, bytes: Bytes, fin: bool },
    /// The stream was closed.
    Reset { stream: u32 },
    /// To be sent back unchanged.
    Ping(Bytes),
    /// The server accepts no new streams.
    GoAway,
    /// Settings, replies and headers, which are not needed here.
    Other,
}

/// Encodes frames. All header blocks of a connection share one compression stream.
pub(crate) struct Encoder {
    compress: Compress,
}

impl Encoder {
    pub(crate) fn new() -> Self {
        Self { compress: Compress::new(Compression::fast(), true) }
    }

    /// Opens a stream. The compressor does not have to use the protocol's header dictionary.
    pub(crate) fn open(&mut self, stream: u32, headers: &[(&str, &str)]) -> std::io::Result<Bytes> {
        let mut plain = BytesMut::new();
        plain.put_u32(u32::try_from(headers.len()).unwrap_or(0));
        for text in headers.iter().flat_map(|(name, value)| [name, value]) {
            plain.put_u32(u32::try_from(text.len()).unwrap_or(0));
            plain.put_slice(text.as_bytes());
        }
        let mut block = Vec::with_capacity(plain.len() + COMPRESSION_OVERHEAD_BYTES);
        self.compress.compress_vec(&plain, &mut block, FlushCompress::Sync).map_err(std::io::Error::other)?;
        let mut body = BytesMut::new();
        body.put_u32(stream);
        body.put_u32(NO_ASSOCIATED_STREAM);
        body.put_u16(PRIORITY_AND_SLOT);
        body.put_slice(&block);
        Ok(control(SYN_STREAM, &body))
    }
}

fn control(kind: u16, body: &[u8]) -> Bytes {
    let mut frame = BytesMut::with_capacity(HEADER_BYTES + body.len());
    frame.put_u16(CONTROL_VERSION_3);
    frame.put_u16(kind);
    frame.put_u32(u32::try_from(body.len()).unwrap_or(0));
    frame.put_slice(body);
    frame.freeze()
}

/// The reply to a ping.
pub(crate) fn pong(id: &[u8]) -> Bytes {
    control(PING, id)
}

/// A data frame with at most [`CHUNK`] bytes; `fin` closes our side of the stream.
pub(crate) fn data(stream: u32, bytes: &[u8], fin: bool) -> Bytes {
    let flags = if fin { FIN } else { 0 };
    let length = u32::try_from(bytes.len()).unwrap_or(0);
    let mut frame = BytesMut::with_capacity(HEADER_BYTES + bytes.len());
    frame.put_u32(stream);
    frame.put_u32((u32::from(flags) << LENGTH_BITS) | length);
    frame.put_slice(bytes);
    frame.freeze()
}

/// Reads the next frame; `None` at the end of the connection.
pub(crate) async fn read(reader: &mut (impl AsyncRead + Unpin)) -> std::io::Result<Option<Frame>> {
    let mut head = [0; HEADER_BYTES];
    match reader.read_exact(&mut head).await {
        Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => return Ok(None),
        other => other?,
    };
    let mut head = &head[..];
    let stream_or_type = head.get_u32();
    let flags_and_length = head.get_u32();
    let length = usize::try_from(flags_and_length & LENGTH_MASK).unwrap_or(MAX_FRAME_BYTES);
    let flags = flags_and_length >> LENGTH_BITS;
    let fin = (flags & u32::from(FIN)) != 0;
    let mut body = vec![0; length];
    reader.read_exact(&mut body).await?;
    let mut body = Bytes::from(body);
    let is_data = (stream_or_type & CONTROL_BIT) == 0;
    if is_data {
        return Ok(Some(Frame::Data { stream: stream_or_type, bytes: body, fin }));
    }
    let kind = u16::try_from(stream_or_type & TYPE_MASK).unwrap_or(0);
    Ok(Some(match kind {
        RST_STREAM if body.len() >= size_of::<u32>() => {
            Frame::Reset { stream: body.get_u32() & STREAM_ID_MASK }
        }
        PING => Frame::Ping(body),
        GOAWAY => Frame::GoAway,
        _ => Frame::Other,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn frames_are_encoded_and_decoded() {
        let bytes = [data(5, b"hello", false), data(7, b"", true), pong(&[0, 0, 0, 9])].concat();
        let mut reader = &bytes[..];
        let mut next = async || read(&mut reader).await.unwrap();
        assert_eq!(next().await, Some(Frame::Data { stream: 5, bytes: "hello".into(), fin: false }));
        assert_eq!(next().await, Some(Frame::Data { stream: 7, bytes: "".into(), fin: true }));
        assert_eq!(next().await, Some(Frame::Ping(Bytes::from_static(&[0, 0, 0, 9]))));
        assert_eq!(next().await, None);
    }

    #[tokio::test]
    async fn a_connection_cut_in_a_frame_is_an_error() {
        let bytes = data(5, b"hello", false);
        assert!(read(&mut &bytes[..10]).await.is_err());
    }

    #[test]
    fn header_blocks_share_one_compression_stream() {
        let mut encoder = Encoder::new();
        let mut inflate = flate2::Decompress::new(true);
        for (stream, kind) in [(1, "error"), (3, "stdin")] {
            let frame = encoder.open(stream, &[("streamtype", kind)]).unwrap();
            assert_eq!(&frame[..4], &[0x80, 3, 0, 1]);
            let mut plain = Vec::with_capacity(1_000);
            inflate.decompress_vec(&frame[18..], &mut plain, flate2::FlushDecompress::Sync).unwrap();
            let length = u32::try_from(kind.len()).unwrap().to_be_bytes();
            let expected =
                [&[0, 0, 0, 1, 0, 0, 0, 10], &b"streamtype"[..], &length, kind.as_bytes()].concat();
            assert_eq!(plain, expected);
        }
    }
}
