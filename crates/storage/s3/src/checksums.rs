//! S3's checksums. They are kept among an object's headers, and each is named by its header.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use crc_fast::CrcAlgorithm;
use iono_vault::Object;
use s3s::checksum::ChecksumHasher;
use s3s::{S3Result, s3_error};

pub(crate) const PREFIX: &str = "x-amz-checksum-";
/// The header of an upload that names the checksum which each part gets.
pub(crate) const ALGORITHM: &str = "x-amz-checksum-algorithm";
/// The header by which an SDK names the checksum that it has computed itself.
pub(crate) const SDK_ALGORITHM: &str = "x-amz-sdk-checksum-algorithm";
/// The header that says whether an object's checksum is [`FULL_OBJECT`] or [`COMPOSITE`].
pub(crate) const TYPE: &str = "x-amz-checksum-type";
/// The type of a checksum that covers all content.
pub(crate) const FULL_OBJECT: &str = "FULL_OBJECT";
/// The type of a checksum that covers the parts' checksums.
const COMPOSITE: &str = "COMPOSITE";

const CRC32: &str = "x-amz-checksum-crc32";
const CRC32C: &str = "x-amz-checksum-crc32c";
const CRC64NVME: &str = "x-amz-checksum-crc64nvme";
const SHA1: &str = "x-amz-checksum-sha1";
const SHA256: &str = "x-amz-checksum-sha256";
pub(crate) const NAMES: [&str; 5] = [CRC32, CRC32C, CRC64NVME, SHA1, SHA256];

/// The checksums that an object has, in Base64.
pub(crate) struct Checksums {
    pub(crate) crc32: Option<String>,
    pub(crate) crc32c: Option<String>,
    pub(crate) crc64nvme: Option<String>,
    pub(crate) sha1: Option<String>,
    pub(crate) sha256: Option<String>,
}

impl Checksums {
    pub(crate) fn of(object: &Object) -> Self {
        let value = |name: &str| object.headers.get(name).cloned();
        Self {
            crc32: value(CRC32),
            crc32c: value(CRC32C),
            crc64nvme: value(CRC64NVME),
            sha1: value(SHA1),
            sha256: value(SHA256),
        }
    }
}

/// The header of an algorithm such as `CRC32`.
pub(crate) fn header_of(algorithm: &str) -> S3Result<&'static str> {
    let name = NAMES.into_iter().find(|name| name[PREFIX.len()..].eq_ignore_ascii_case(algorithm));
    name.ok_or_else(|| s3_error!(InvalidRequest, "checksums are CRC32, CRC32C, CRC64NVME, SHA1 or SHA256"))
}

/// The type that the checksum of an upload in parts gets. Only a CRC can be [`FULL_OBJECT`], since only a CRC of all
/// content can be computed from those of the parts. S3 has CRC64NVME with no other type.
pub(crate) fn type_of_upload<'a>(name: &str, asked: Option<&'a str>) -> S3Result<&'a str> {
    let default = if name == CRC64NVME { FULL_OBJECT } else { COMPOSITE };
    let chosen = asked.unwrap_or(default);
    if chosen == default || (chosen == FULL_OBJECT && crc_algorithm(name).is_some()) {
        return Ok(chosen);
    }
    Err(s3_error!(InvalidRequest, "this checksum cannot have this type"))
}

/// A hasher that computes the checksums of these headers.
pub(crate) fn hasher(names: &[&str]) -> ChecksumHasher {
    ChecksumHasher {
        crc32: names.contains(&CRC32).then(Default::default),
        crc32c: names.contains(&CRC32C).then(Default::default),
        crc64nvme: names.contains(&CRC64NVME).then(Default::default),
        sha1: names.contains(&SHA1).then(Default::default),
        sha256: names.contains(&SHA256).then(Default::default),
        ..ChecksumHasher::default()
    }
}

/// The headers that a hasher has computed, with their values.
pub(crate) fn finish(hasher: ChecksumHasher) -> Vec<(&'static str, String)> {
    let computed = hasher.finalize();
    let all = [
        (CRC32, computed.checksum_crc32),
        (CRC32C, computed.checksum_crc32c),
        (CRC64NVME, computed.checksum_crc64nvme),
        (SHA1, computed.checksum_sha1),
        (SHA256, computed.checksum_sha256),
    ];
    all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

/// The checksum of the parts' checksums, followed by their number. It is `None` if a part has none of this kind.
pub(crate) fn composite(name: &str, parts: &[Object]) -> Option<String> {
    let mut hasher = hasher(&[name]);
    for part in parts {
        hasher.update(&digest(name, part)?);
    }
    let (_, checksum) = finish(hasher).pop()?;
    Some(format!("{checksum}-{}", parts.len()))
}

/// The CRC of all content, from the CRCs of the parts. It is `None` if a part has none of this kind.
pub(crate) fn of_full_object(name: &str, parts: &[Object]) -> Option<String> {
    let algorithm = crc_algorithm(name)?;
    let (first, others) = parts.split_first()?;
    let first_digest = digest(name, first)?;
    let mut crc = big_endian(&first_digest);
    for part in others {
        let part_crc = big_endian(&digest(name, part)?);
        crc = crc_fast::checksum_combine(algorithm, crc, part_crc, part.size());
    }
    let bytes = crc.to_be_bytes();
    Some(BASE64_STANDARD.encode(&bytes[bytes.len() - first_digest.len()..]))
}

fn crc_algorithm(name: &str) -> Option<CrcAlgorithm> {
    match name {
        CRC32 => Some(CrcAlgorithm::Crc32IsoHdlc),
        CRC32C => Some(CrcAlgorithm::Crc32Iscsi),
        CRC64NVME => Some(CrcAlgorithm::Crc64Nvme),
        _ => None,
    }
}

fn digest(name: &str, object: &Object) -> Option<Vec<u8>> {
    BASE64_STANDARD.decode(object.headers.get(name)?).ok()
}

fn big_endian(digest: &[u8]) -> u64 {
    digest.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

#[cfg(test)]
mod tests;
