//! Decides which bytes of an object a request asks for.

use std::ops::Range;

use iono_vault::Object;
use s3s::dto::Range as RangeHeader;
use s3s::{S3Result, s3_error};

/// The value that leaves a side of a range open in the file API.
const OPEN: i64 = -1;

/// The bytes that a read asks for by a range or by a part's number. It is `None` for the whole object.
pub(crate) fn of_read(
    object: &Object,
    header: Option<RangeHeader>,
    part_number: Option<i32>,
) -> S3Result<Option<Range<u64>>> {
    let range = match (header, part_number) {
        (None, None) => return Ok(None),
        (Some(header), None) => header.check(object.size())?,
        (None, Some(number)) => {
            of_part(object, number).ok_or_else(|| s3_error!(InvalidPart, "the object has no such part"))?
        }
        (Some(_), Some(_)) => return Err(s3_error!(InvalidRequest, "ask for a range or a part, not both")),
    };
    // `Content-Range` cannot describe an empty range.
    if !range.is_empty() {
        Ok(Some(range))
    } else if object.size() == 0 {
        Ok(None)
    } else {
        Err(s3_error!(InvalidRange, "the part is empty"))
    }
}

/// The bytes of the object's part with this number. Parts count from 1.
fn of_part(object: &Object, number: i32) -> Option<Range<u64>> {
    let position = usize::try_from(number).ok()?.checked_sub(1)?;
    let part = object.parts.get(position)?;
    let start: u64 = object.parts[..position].iter().map(|before| before.size).sum();
    Some(start..start + part.size)
}

/// The bytes of a source that are copied into a part. Unlike a read, a copy needs both ends, within the source.
pub(crate) fn of_copy(header: Option<&str>, source_bytes: u64) -> S3Result<Range<u64>> {
    let Some(header) = header else { return Ok(0..source_bytes) };
    let Ok(RangeHeader::Int { first, last: Some(last) }) = RangeHeader::parse(header) else {
        return Err(s3_error!(InvalidArgument, "the range is written bytes=FIRST-LAST"));
    };
    if first > last || last >= source_bytes {
        return Err(s3_error!(InvalidRange, "the source is shorter"));
    }
    Ok(first..last + 1)
}

/// The bytes that a request of the file API asks for. `end` is the first byte that is not sent. It is `None` if they
/// are not within the object.
pub(crate) fn of_file(start: Option<i64>, end: Option<i64>, object_bytes: u64) -> Option<Range<u64>> {
    let offset = |given: Option<i64>, default: u64| match given {
        None | Some(OPEN) => Some(default),
        Some(offset) => u64::try_from(offset).ok(),
    };
    let start = offset(start, 0)?;
    let end = offset(end, object_bytes)?;
    (start <= end && end <= object_bytes).then_some(start..end)
}

#[cfg(test)]
mod tests;
